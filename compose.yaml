# "docker compose up" builds the image if it is missing, and starts three members on this machine, for trials.
# The included file describes them. Needs Compose 2.20 or later.
name: lockkeeper

include:
  - deploy/compose/compose.yaml
