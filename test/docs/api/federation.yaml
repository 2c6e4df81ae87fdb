# The federation from which the API examples are recorded. It is small, so that the responses are short.
federation: { name: example, profile: responsive }

regions:
  - { id: us-east, coordinates: { latitude: 39.04, longitude: -77.49 } }
  - { id: eu-west, coordinates: { latitude: 53.35, longitude: -6.26 } }

hubs:
  - { id: global-hub, region: us-east, hub_tier: global }
  - { id: regional-us, region: us-east, hub_tier: regional, parent_hub: global-hub }
  - { id: regional-eu, region: eu-west, hub_tier: regional, parent_hub: global-hub }

clusters:
  - id: ashburn-1
    region: us-east
    coordinates: { latitude: 39.04, longitude: -77.49 }
    services: [{ name: checkout, version: 2.4.0, capacity: 400 }]
  - id: london-1
    region: eu-west
    coordinates: { latitude: 51.51, longitude: -0.13 }
    services: [{ name: checkout, version: 2.4.0, capacity: 300 }]
