# The provider and the servers of the console's sign-in, for oauth2-proxy 7.15. Only this format can
# send the access token as a bearer token. See docs/operate/console.md.
server:
  secureBindAddress: 0.0.0.0:443
  tls:
    cert: { fromFile: /etc/oauth2-proxy/console.crt }
    key: { fromFile: /etc/oauth2-proxy/console.key }

providers:
  - id: staff
    name: your staff account
    provider: oidc
    clientID: evenkeel-console
    clientSecretFile: /etc/oauth2-proxy/client-secret
    scope: openid email profile
    code_challenge_method: S256
    # This is Keycloak's. Without it, signing out leaves the provider's own session open.
    backendLogoutURL: https://id.bank.example/realms/staff/protocol/openid-connect/logout?id_token_hint={id_token}
    oidcConfig:
      issuerURL: https://id.bank.example/realms/staff
      insecureSkipNonce: false
      emailClaim: email
      audienceClaims: [aud]

injectRequestHeaders:
  - name: Authorization
    values:
      - claimSource: { claim: access_token, prefix: "Bearer " }
  # Servers need no cookie, and with many groups it would pass their limit for headers.
  - name: Cookie
    values: []

upstreamConfig:
  upstreams:
    # The page itself. With a DNS name for all servers, it loads while any of them is up.
    - { id: page, path: /, uri: "https://ledger.bank.example:7426" }
    # One line for each server. The path has its console's address, as the view Members shows it.
    - { id: s1, path: "^/servers/10.0.0.1:7426/", rewriteTarget: /, uri: "https://10.0.0.1:7426" }
    - { id: s2, path: "^/servers/10.0.0.2:7426/", rewriteTarget: /, uri: "https://10.0.0.2:7426" }
    - { id: s3, path: "^/servers/10.0.0.3:7426/", rewriteTarget: /, uri: "https://10.0.0.3:7426" }
