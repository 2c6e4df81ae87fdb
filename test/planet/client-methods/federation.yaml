# One region that accepts service bindings, and routes only for callers that it knows.
federation: { name: shop, profile: responsive }
proxy: { private_endpoints: true }
security: { authorization: { highest_binding_role: operator, open: [/health] } }

regions:
  - { id: eu-west, coordinates: { latitude: 53.35, longitude: -6.26 } }

hubs:
  - { id: global-hub, region: eu-west, hub_tier: global }
  - { id: regional-eu, region: eu-west, hub_tier: regional, parent_hub: global-hub }
