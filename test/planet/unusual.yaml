# Valid, but not written for a local planet: no latencies, the longest names, no open path, and a cluster that hubs refuse.
federation:
  {
    name: nnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnn,
    profile: responsive,
  }
security: { authentication: { audience: shop }, authorization: { open: [], admin_roles: [root] } }

regions:
  - { id: EU_West.1, coordinates: { latitude: 53.35, longitude: -6.26 }, jurisdiction: eu }
  - {
      id: &long rrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrr,
      coordinates: { latitude: 39.04, longitude: -77.49 },
    }

hubs:
  - { id: global-hub, region: EU_West.1, hub_tier: global }
  - { id: regional-eu, region: EU_West.1, hub_tier: regional, parent_hub: global-hub }
  - { id: regional-us, region: *long, hub_tier: regional, parent_hub: global-hub }

clusters:
  - {
      id: refused,
      region: EU_West.1,
      coordinates: { latitude: 53, longitude: -6 },
      services: [{ name: search, version: ^2 }],
    }
  - { id: ashburn-1, region: *long, coordinates: { latitude: 39, longitude: -77 }, services: [{ name: orders }] }
