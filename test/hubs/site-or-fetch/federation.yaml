federation: { name: visits, profile: responsive }
regions:
  - { id: eu, coordinates: { latitude: 53.35, longitude: -6.26 } }
hubs:
  - { id: global-hub, region: eu, hub_tier: global }
  - { id: regional-eu, region: eu, hub_tier: regional, parent_hub: global-hub }
  - { id: local-eu, region: eu, hub_tier: local, parent_hub: regional-eu }
proxy: { private_endpoints: true, retry_budget: 1 }
security: { authorization: { highest_binding_role: viewer, open: [/health, /proxy] } }
