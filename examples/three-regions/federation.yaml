# Three regions without clusters. The agents register those.
federation: { name: three-greeters, profile: responsive }

regions:
  - { id: us-east, coordinates: { latitude: 39.04, longitude: -77.49 } } # Ashburn
  - { id: eu-west, coordinates: { latitude: 53.35, longitude: -6.26 } } # Dublin
  - { id: eu-central, coordinates: { latitude: 50.11, longitude: 8.68 } } # Frankfurt

hubs:
  - { id: global-hub, region: us-east, hub_tier: global }
  - { id: regional-us, region: us-east, hub_tier: regional, parent_hub: global-hub }
  - { id: regional-eu, region: eu-west, hub_tier: regional, parent_hub: global-hub }
  - { id: regional-de, region: eu-central, hub_tier: regional, parent_hub: global-hub }

latency:
  - { between: [us-east, eu-west], rtt_ms: 68 }
  - { between: [us-east, eu-central], rtt_ms: 90 }
  - { between: [eu-west, eu-central], rtt_ms: 24 }
