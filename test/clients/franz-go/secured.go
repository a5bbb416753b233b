// franz-go for the security checks. ../security/client.ts describes input and output.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

type securedRequest struct {
	Topic, Value, Token string
	Librdkafka          map[string]string
}

func runSecured() (err error) {
	clients := map[string]*kgo.Client{}
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var request securedRequest
		if err = input.Decode(&request); err != nil {
			return err
		}
		if clients[request.Topic] == nil {
			if clients[request.Topic], err = request.connect(); err != nil {
				return err
			}
		}
		if err = request.exchange(context.Background(), clients[request.Topic]); err != nil {
			return err
		}
	}
	return nil
}

func (r securedRequest) connect() (*kgo.Client, error) {
	keys := r.Librdkafka
	ca, err := os.ReadFile(keys["ssl.ca.location"])
	if err != nil {
		return nil, err
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(ca)
	user, password := keys["sasl.username"], keys["sasl.password"]
	login := kgo.SASL()
	switch keys["sasl.mechanism"] {
	case "PLAIN":
		login = kgo.SASL(plain.Auth{User: user, Pass: password}.AsMechanism())
	case "SCRAM-SHA-256":
		login = kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha256Mechanism())
	case "SCRAM-SHA-512":
		login = kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism())
	case "OAUTHBEARER":
		login = kgo.SASL(oauth.Auth{Token: r.Token}.AsMechanism())
	default:
		own, err := tls.LoadX509KeyPair(keys["ssl.certificate.location"], keys["ssl.key.location"])
		if err != nil {
			return nil, err
		}
		config.Certificates = []tls.Certificate{own}
	}
	return kgo.NewClient(
		kgo.SeedBrokers(strings.Split(keys["bootstrap.servers"], ",")...),
		kgo.DialTLSConfig(config),
		login,
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ConsumerGroup(r.Topic),
		kgo.ConsumeTopics(r.Topic),
	)
}

func (r securedRequest) exchange(ctx context.Context, client *kgo.Client) error {
	for partition := range int32(3) {
		record := &kgo.Record{Topic: r.Topic, Partition: partition, Value: []byte(r.Value)}
		if err := client.ProduceSync(ctx, record).FirstErr(); err != nil {
			return err
		}
	}
	var values []string
	for len(values) < 3 {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		fetches.EachRecord(func(record *kgo.Record) { values = append(values, string(record.Value)) })
	}
	if err := client.CommitUncommittedOffsets(ctx); err != nil {
		return err
	}
	fmt.Printf("%s %s: %s\n", r.Topic, r.Value, strings.Join(values, " "))
	return nil
}
