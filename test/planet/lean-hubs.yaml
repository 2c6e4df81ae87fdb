# The smallest federation with lean hubs: us-3 to us-9.
federation: { name: lean-hubs, profile: responsive }

regions:
  - { id: eu-west, coordinates: { latitude: 53.35, longitude: -6.26 } }
  - { id: us-east, coordinates: { latitude: 39.04, longitude: -77.49 } }

hubs:
  - { id: global-hub, region: eu-west, hub_tier: global }
  - { id: regional-eu, region: eu-west, hub_tier: regional, parent_hub: global-hub }
  - { id: regional-us, region: us-east, hub_tier: regional, parent_hub: global-hub }
  - { id: us-1, region: us-east, hub_tier: local, parent_hub: regional-us }
  - { id: us-2, region: us-east, hub_tier: local, parent_hub: regional-us }
  - { id: us-3, region: us-east, hub_tier: local, parent_hub: regional-us }
  - { id: us-4, region: us-east, hub_tier: local, parent_hub: regional-us }
  - { id: us-5, region: us-east, hub_tier: local, parent_hub: regional-us }
  - { id: us-6, region: us-east, hub_tier: local, parent_hub: regional-us }
  - { id: us-7, region: us-east, hub_tier: local, parent_hub: regional-us }
  - { id: us-8, region: us-east, hub_tier: local, parent_hub: regional-us }
  - { id: us-9, region: us-east, hub_tier: local, parent_hub: regional-us }
