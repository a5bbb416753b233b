import java.io.File;
import java.io.FileOutputStream;
import java.security.KeyStore;

/** Copies the entries that keytool has put into all.jks to a store of each format. */
public class Stores {
  static final char[] STORE = "store-secret".toCharArray();
  static final char[] KEY = "key-secret".toCharArray();

  public static void main(String[] args) throws Exception {
    KeyStore all = KeyStore.getInstance(new File("all.jks"), STORE);
    for (String format : args) {
      // With this property, Java uses the algorithms of Java 8: RC2, 3DES and SHA-1.
      if (format.equals("old")) System.setProperty("keystore.pkcs12.legacy", "");
      else System.clearProperty("keystore.pkcs12.legacy");
      for (String alias : new String[] {"ca", "rsa", "ec"}) {
        KeyStore store = KeyStore.getInstance(format.equals("jks") ? "JKS" : "PKCS12");
        store.load(null, null);
        store.setCertificateEntry("ca", all.getCertificate("ca"));
        if (!alias.equals("ca")) {
          store.setKeyEntry(alias, all.getKey(alias, STORE), KEY, all.getCertificateChain(alias));
        }
        try (FileOutputStream file = new FileOutputStream(alias + "." + format)) {
          store.store(file, STORE);
        }
      }
    }
  }
}
