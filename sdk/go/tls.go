package evenkeel

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"os"
	"regexp"
	"runtime"
	"sync"
	"sync/atomic"
	"weak"
)

// caFiles maps each RootCAs that LoadTLS has returned, as a weak pointer, to its *caFile. A tls.Config has no
// callback for its roots, and VerifyConnection is no substitute, because it is not told a server's IP address.
var caFiles sync.Map

type caFile struct {
	path string
	// first is a copy of the pool that LoadTLS has returned, to detect that the caller has added to it.
	first *x509.CertPool
	// pem is the file's latest usable content.
	pem atomic.Pointer[[]byte]
}

// LoadTLS builds a TLS configuration from PEM files, which the caller may modify or clone. Without certFile and
// keyFile the client presents no certificate. A [Client] reads all three files again for each connection, and
// keeps their earlier content while they are unusable.
func LoadTLS(caFile, certFile, keyFile string) (*tls.Config, error) {
	roots, err := loadCA(caFile)
	if err != nil {
		return nil, err
	}
	config := &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS13}
	if certFile == "" && keyFile == "" {
		return config, nil
	}
	pair, err := loadKeyPair(certFile, keyFile)
	if err != nil {
		return nil, err
	}
	var latest atomic.Pointer[tls.Certificate]
	latest.Store(pair)
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		if renewed, err := loadKeyPair(certFile, keyFile); err == nil {
			latest.Store(renewed)
		}
		return latest.Load(), nil
	}
	return config, nil
}

func loadCA(path string) (*x509.CertPool, error) {
	pem, err := readPEM(path)
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		return nil, invalid("tls: %s has no certificate", path)
	}
	file, key := &caFile{path: path, first: roots.Clone()}, weak.Make(roots)
	file.pem.Store(&pem)
	caFiles.Store(key, file)
	runtime.AddCleanup(roots, caFiles.Delete, any(key))
	return roots, nil
}

// withCurrentCA returns the configuration for a new connection. If its roots come from LoadTLS, they are read
// again. A pool to which the caller has added stays trusted as a whole.
func withCurrentCA(config *tls.Config) *tls.Config {
	found, _ := caFiles.Load(weak.Make(config.RootCAs))
	file, isLoaded := found.(*caFile)
	if !isLoaded {
		return config
	}
	if pem, err := readPEM(file.path); err == nil && x509.NewCertPool().AppendCertsFromPEM(pem) {
		file.pem.Store(&pem)
	}
	roots := x509.NewCertPool()
	if !config.RootCAs.Equal(file.first) {
		roots = config.RootCAs.Clone()
	}
	roots.AppendCertsFromPEM(*file.pem.Load())
	config = config.Clone()
	config.RootCAs = roots
	return config
}

func loadKeyPair(certFile, keyFile string) (*tls.Certificate, error) {
	if certFile == "" || keyFile == "" {
		return nil, invalid("tls: give both the certificate and its key, or neither")
	}
	cert, certErr := readPEM(certFile)
	key, keyErr := readPEM(keyFile)
	if err := cmp.Or(certErr, keyErr); err != nil {
		return nil, err
	}
	pair, err := tls.X509KeyPair(cert, key)
	switch {
	case err == nil:
		return &pair, nil
	case bytes.Contains(key, []byte("ENCRYPTED")):
		return nil, invalid("tls: the key in %s is encrypted; store it without a passphrase", keyFile)
	}
	return nil, invalid("certificate %s with key %s: %v", certFile, keyFile, err)
}

// readPEM reads a file of whole PEM blocks. Go's parser would skip a half-written block without an error.
func readPEM(path string) ([]byte, error) {
	pem, err := os.ReadFile(path)
	switch blocks := bytes.Count(pem, []byte("-----BEGIN ")); {
	case err != nil:
		return nil, invalid("tls: %v", err)
	case blocks == 0:
		return nil, invalid("tls: %s is empty, or not in the PEM format", path)
	case blocks > bytes.Count(pem, []byte("-----END ")):
		return nil, invalid("tls: %s ends within a PEM block", path)
	}
	// Files without a final line break are often concatenated.
	pem = bytes.ReplaceAll(pem, []byte("----------"), []byte("-----\n-----"))
	return pemIndentation.ReplaceAll(pem, nil), nil
}

// pemIndentation matches the spaces and byte order marks at the start of a line.
var pemIndentation = regexp.MustCompile(`(?m)^[ \t\x{FEFF}]+`)
