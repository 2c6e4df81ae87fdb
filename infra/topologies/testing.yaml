# The default of mpreg/testing. Writes keep their quorum when any one region is killed.
federation: { name: testing, profile: responsive }

regions:
  - { id: us-east, coordinates: { latitude: 39.04, longitude: -77.49 } } # Ashburn
  - { id: us-west, coordinates: { latitude: 45.6, longitude: -121.18 } } # The Dalles
  - { id: eu-west, coordinates: { latitude: 53.35, longitude: -6.26 } } # Dublin
  - { id: ap-southeast, coordinates: { latitude: 1.35, longitude: 103.82 } } # Singapore

hubs:
  - { id: global-hub, region: us-east, hub_tier: global }
  - { id: regional-us-east, region: us-east, hub_tier: regional, parent_hub: global-hub }
  - { id: regional-us-west, region: us-west, hub_tier: regional, parent_hub: global-hub }
  - { id: regional-eu-west, region: eu-west, hub_tier: regional, parent_hub: global-hub }
  - { id: regional-ap-southeast, region: ap-southeast, hub_tier: regional, parent_hub: global-hub }

security:
  # These regions listen only on loopback, so tests may route without a token.
  authorization: { highest_binding_role: admin, open: [/health, /api/route, /proxy, /openapi.json] }
