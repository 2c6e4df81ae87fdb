# The visited regions have one hub each. Their edges cannot turn to a second hub, so each batch is counted once.
federation: { name: traffic, profile: responsive }

regions:
  - { id: us-east, coordinates: { latitude: 39.04, longitude: -77.49 } }
  - { id: eu-west, coordinates: { latitude: 53.35, longitude: -6.26 } }
  - { id: us-west, coordinates: { latitude: 45.84, longitude: -119.70 } }

hubs:
  - { id: global-hub, region: us-west, hub_tier: global }
  - { id: regional-west, region: us-west, hub_tier: regional, parent_hub: global-hub }
  - { id: regional-us, region: us-east, hub_tier: regional, parent_hub: global-hub }
  - { id: regional-eu, region: eu-west, hub_tier: regional, parent_hub: global-hub }
