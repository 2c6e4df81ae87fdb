cluster: { id: checkout-1, namespace: shop, place: Dublin, endpoints: ["http://127.0.0.1:3000"] }
services: [{ name: checkout }]
