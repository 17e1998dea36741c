package evenkeel;

import static evenkeel.NothingDoneException.invalid;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Validates PEM text, and converts it to the forms that gRPC reads. {@code source} names the option
 * and the file in errors.
 */
record Pem(String source, String text) {
  private static final Pattern BLOCK =
      Pattern.compile("-----BEGIN ([A-Z0-9 ]+)-----([^-]*)-----END \\1-----");

  /** The signature algorithm by key algorithm, where their names differ. */
  private static final Map<String, String> SIGNATURES =
      Map.of("RSA", "SHA256withRSA", "EC", "SHA256withECDSA");

  private static final int DER_SEQUENCE = 0x30;
  private static final int DER_OCTET_STRING = 0x04;
  private static final byte[] DER_ZERO = {0x02, 1, 0};

  static Pem read(String option, Path file) {
    try {
      return new Pem(option + " " + file, Files.readString(file, StandardCharsets.ISO_8859_1));
    } catch (IOException error) {
      String why = Files.exists(file) ? error.getMessage() : "no such file";
      throw invalid(option + " " + file + ": cannot be read: " + why);
    }
  }

  /** Returns the certificates, without any other blocks. */
  InputStream certificates() {
    publicKey();
    return streamOf(certificateText());
  }

  /** Returns the private key in PKCS#8, after checking that it belongs to the certificate. */
  InputStream privateKeyOf(Pem certificate) {
    PublicKey publicKey = certificate.publicKey();
    if (text.contains("ENCRYPTED PRIVATE KEY") || text.contains("4,ENCRYPTED")) {
      throw invalid(source + ": the key is encrypted; remove its passphrase, or use a key store");
    }
    MatchResult block = blocks("PRIVATE KEY").get(0);
    try {
      byte[] given = Base64.getMimeDecoder().decode(block.group(2));
      byte[] pkcs8 = block.group(1).equals("PRIVATE KEY") ? given : toPkcs8(given, publicKey);
      verifyPair(pkcs8, publicKey);
      String body = Base64.getMimeEncoder().encodeToString(pkcs8);
      return streamOf("-----BEGIN PRIVATE KEY-----\n" + body + "\n-----END PRIVATE KEY-----\n");
    } catch (GeneralSecurityException | IllegalArgumentException error) {
      throw invalid(source + ": the key does not belong to the " + certificate.source);
    }
  }

  /** Parses all certificates, and returns the key of the first. */
  private PublicKey publicKey() {
    try {
      var all =
          CertificateFactory.getInstance("X.509").generateCertificates(streamOf(certificateText()));
      return all.iterator().next().getPublicKey();
    } catch (GeneralSecurityException error) {
      throw invalid(source + ": a certificate is corrupt: " + error.getMessage());
    }
  }

  private String certificateText() {
    return blocks("CERTIFICATE").stream()
        .map(block -> block.group().replaceAll("(?m)^[ \t]+", ""))
        .collect(Collectors.joining("\n"));
  }

  /** Returns the blocks whose label ends with {@code kind}, of which there is at least one. */
  private List<MatchResult> blocks(String kind) {
    var found = BLOCK.matcher(text).results().filter(one -> one.group(1).endsWith(kind)).toList();
    if (found.isEmpty()) {
      throw invalid(source + (text.isBlank() ? ": is empty" : ": has no " + kind + " in PEM form"));
    }
    if (!text.substring(text.lastIndexOf("-----BEGIN"))
        .matches("(?s).*-----END [A-Z0-9 ]+-----.*")) {
      throw invalid(source + ": ends in the middle of a PEM block");
    }
    return found;
  }

  private static void verifyPair(byte[] pkcs8, PublicKey key) throws GeneralSecurityException {
    String algorithm = key.getAlgorithm();
    Signature signer = Signature.getInstance(SIGNATURES.getOrDefault(algorithm, algorithm));
    signer.initSign(
        KeyFactory.getInstance(algorithm).generatePrivate(new PKCS8EncodedKeySpec(pkcs8)));
    byte[] signature = signer.sign();
    signer.initVerify(key);
    if (!signer.verify(signature)) {
      throw new GeneralSecurityException("another key");
    }
  }

  /**
   * Wraps a PKCS#1 or SEC1 key as PKCS#8 (RFC 5208), the only form that Java reads. The algorithm
   * and curve come from the public key, whose encoding is a sequence that begins with them.
   */
  private static byte[] toPkcs8(byte[] key, PublicKey publicKey) {
    byte[] info = publicKey.getEncoded();
    int headerBytes = 2 + (info[1] < 0 ? info[1] & 0x7f : 0);
    byte[] algorithm =
        Arrays.copyOfRange(info, headerBytes, headerBytes + 2 + info[headerBytes + 1]);
    return der(DER_SEQUENCE, DER_ZERO, algorithm, der(DER_OCTET_STRING, key));
  }

  /** Encodes a DER value of less than 64 KiB: its tag, its length and its contents. */
  private static byte[] der(int tag, byte[]... contents) {
    int length = Arrays.stream(contents).mapToInt(part -> part.length).sum();
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    out.write(tag);
    if (length > 0xff) {
      out.write(0x82);
      out.write(length >> 8);
    } else if (length > 0x7f) {
      out.write(0x81);
    }
    out.write(length);
    Arrays.stream(contents).forEach(out::writeBytes);
    return out.toByteArray();
  }

  private static InputStream streamOf(String text) {
    return new ByteArrayInputStream(text.getBytes(StandardCharsets.US_ASCII));
  }
}
