# The runner has to start jobs in privileged containers, as it does for Docker-in-Docker.
test:
  image: $MOORINGS_LAB_IMAGE   # a CI/CD variable: where you have pushed moorings' image for labs
  timeout: 20m
  script:
  - pip install -r requirements-test.txt
  - moorings doctor -f cluster.yaml
  - podman pull docker.io/library/postgres:17
  - podman build -t shop:dev -f Containerfile .
  - pytest -v
  artifacts:
    when: on_failure
    paths: [lab-failures]
