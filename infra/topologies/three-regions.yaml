# A first federation on Cloudflare. It accepts writes to global keys while any one region is down.
federation:
  name: first
  profile: economy
  # The name before .workers.dev in your account. Uploads and calls are refused until you replace this placeholder.
  workers_subdomain: example

regions:
  - { id: us-east, coordinates: { latitude: 39.04, longitude: -77.49 }, location_hint: enam } # Ashburn
  - { id: eu-west, coordinates: { latitude: 53.35, longitude: -6.26 }, location_hint: weur } # Dublin
  - { id: ap-southeast, coordinates: { latitude: 1.35, longitude: 103.82 }, location_hint: apac-se } # Singapore

hubs:
  - { id: global-hub, region: us-east, hub_tier: global }
  - { id: regional-us-east, region: us-east, hub_tier: regional, parent_hub: global-hub }
  - { id: regional-eu-west, region: eu-west, hub_tier: regional, parent_hub: global-hub }
  - { id: regional-ap-southeast, region: ap-southeast, hub_tier: regional, parent_hub: global-hub }

# Edges answer without waiting for a hub. In return, a failure, a drain or a revocation may reach them 15 s later.
proxy: { edge_freshness: 5s }

security:
  # An agent's token may last a year.
  authentication: { service_token_expiry: 365d }
