<?xml version="1.0" encoding="UTF-8"?>
<!-- Apache Avro, as the judge of the schema registry. There is nothing to build here. -->
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>highwater.test</groupId>
    <artifactId>parent</artifactId>
    <version>1</version>
    <relativePath>../../harness</relativePath>
  </parent>
  <artifactId>apache-avro-jars</artifactId>
  <packaging>pom</packaging>

  <dependencies>
    <dependency>
      <groupId>org.apache.avro</groupId>
      <artifactId>avro</artifactId>
      <version>1.12.2</version>
    </dependency>
  </dependencies>
</project>
