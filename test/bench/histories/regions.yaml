# Three regions, of which us-east has lean hubs: us-3 to us-9.
federation: { name: histories, profile: responsive }

limits: { max_clusters: 10000, max_requests_per_client: 1000000 }

regions:
  - { id: eu-west, coordinates: { latitude: 53.35, longitude: -6.26 } }
  - { id: us-east, coordinates: { latitude: 39.04, longitude: -77.49 } }
  - { id: ap-southeast, coordinates: { latitude: 1.35, longitude: 103.82 } }

hubs:
  - { id: global-hub, region: eu-west, hub_tier: global }
  - { id: regional-eu, region: eu-west, hub_tier: regional, parent_hub: global-hub }
  - { id: regional-ap, region: ap-southeast, hub_tier: regional, parent_hub: global-hub }
  - { id: ap-1, region: ap-southeast, hub_tier: local, parent_hub: regional-ap }
  - { id: regional-us, region: us-east, hub_tier: regional, parent_hub: global-hub }
  - {
      id: us-1,
      region: us-east,
      hub_tier: local,
      parent_hub: regional-us,
      coordinates: { latitude: 39, longitude: -71 },
    }
  - {
      id: us-2,
      region: us-east,
      hub_tier: local,
      parent_hub: regional-us,
      coordinates: { latitude: 39, longitude: -72 },
    }
  - {
      id: us-3,
      region: us-east,
      hub_tier: local,
      parent_hub: regional-us,
      coordinates: { latitude: 39, longitude: -73 },
    }
  - {
      id: us-4,
      region: us-east,
      hub_tier: local,
      parent_hub: regional-us,
      coordinates: { latitude: 39, longitude: -74 },
    }
  - {
      id: us-5,
      region: us-east,
      hub_tier: local,
      parent_hub: regional-us,
      coordinates: { latitude: 39, longitude: -75 },
    }
  - {
      id: us-6,
      region: us-east,
      hub_tier: local,
      parent_hub: regional-us,
      coordinates: { latitude: 39, longitude: -76 },
    }
  - {
      id: us-7,
      region: us-east,
      hub_tier: local,
      parent_hub: regional-us,
      coordinates: { latitude: 39, longitude: -77 },
    }
  - {
      id: us-8,
      region: us-east,
      hub_tier: local,
      parent_hub: regional-us,
      coordinates: { latitude: 39, longitude: -78 },
    }
  - {
      id: us-9,
      region: us-east,
      hub_tier: local,
      parent_hub: regional-us,
      coordinates: { latitude: 39, longitude: -79 },
    }
