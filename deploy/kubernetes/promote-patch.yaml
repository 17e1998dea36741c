# Makes a server's next pod idle, with its volumes mounted, so that `evenkeel promote` can run in it.
# docs/operate/deploy.md has the steps.
spec:
  template:
    spec:
      containers:
        - name: server
          command: [sleep, infinity]
          startupProbe: null
          livenessProbe: null
