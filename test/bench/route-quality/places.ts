/** Places on the globe, and the data centres in which the benchmark runs hubs and edges. */
export interface Place {
  readonly name: string;
  readonly latitude: number;
  readonly longitude: number;
}

type Position = Omit<Place, "name">;

const EARTH_RADIUS_KM = 6_371;
/** Light covers 200 km of fibre in a millisecond, and a round trip goes both ways. */
export const KM_PER_ROUND_TRIP_MS = 100;

/** The angle comes from the chord between two unit vectors. Routing has its own formula, which the judge must not share. */
export function kmBetween(a: Position, b: Position): number {
  const from = unitVector(a);
  const to = unitVector(b);
  const chord = Math.hypot(from[0] - to[0], from[1] - to[1], from[2] - to[2]);
  return 2 * EARTH_RADIUS_KM * Math.asin(Math.min(1, chord / 2));
}

function unitVector({ latitude, longitude }: Position): [number, number, number] {
  const north = (latitude * Math.PI) / 180;
  const east = (longitude * Math.PI) / 180;
  return [Math.cos(north) * Math.cos(east), Math.cos(north) * Math.sin(east), Math.sin(north)];
}

export function indexOfNearest(places: readonly Position[], to: Position): number {
  const distances = places.map((place) => kmBetween(place, to));
  return distances.indexOf(Math.min(...distances));
}

/** Cities in which Cloudflare has a data centre, named by the airport code that `cf.colo` reports. */
export const DATA_CENTRES: readonly Place[] = placesOf(`
  AKL -36.85 174.76, AMS 52.37 4.90, ARN 59.33 18.07, ATH 37.98 23.73, ATL 33.75 -84.39, BKK 13.76 100.50,
  BNE -27.47 153.03, BOG 4.71 -74.07, BOM 19.08 72.88, BUD 47.50 19.04, CBR -35.28 149.13, CDG 48.86 2.35,
  CGK -6.21 106.85, CPH 55.68 12.57, CPT -33.92 18.42, DEL 28.61 77.21, DEN 39.74 -104.99, DFW 32.78 -96.80,
  DOH 25.29 51.53, DUB 53.35 -6.26, DXB 25.20 55.27, EWR 40.74 -74.17, EZE -34.60 -58.38, FRA 50.11 8.68,
  GRU -23.55 -46.63, GVA 46.20 6.14, HEL 60.17 24.94, HKG 22.32 114.17, IAD 39.04 -77.49, ICN 37.57 126.98,
  IST 41.01 28.98, JNB -26.20 28.05, KIX 34.69 135.50, KUL 3.14 101.69, LAX 34.05 -118.24, LHR 51.51 -0.13,
  LIS 38.72 -9.14, LOS 6.52 3.38, MAA 13.08 80.27, MAD 40.42 -3.70, MEL -37.81 144.96, MIA 25.76 -80.19,
  MRS 43.30 5.37, MXP 45.46 9.19, NBO -1.29 36.82, NRT 35.68 139.69, ORD 41.88 -87.63, OSL 59.91 10.75,
  OTP 44.43 26.10, PER -31.95 115.86, PHX 33.45 -112.07, PRG 50.08 14.44, QRO 20.59 -100.39, SCL -33.45 -70.67,
  SEA 47.61 -122.33, SIN 1.35 103.82, SJC 37.34 -121.89, SYD -33.87 151.21, TLV 32.09 34.78, TPE 25.03 121.57,
  TXL 52.52 13.40, VIE 48.21 16.37, WAW 52.23 21.01, YUL 45.50 -73.57, YYZ 43.65 -79.38, ZRH 47.38 8.54`);

export function placesOf(list: string): Place[] {
  return list
    .split(",")
    .map((entry) => entry.trim().split(" "))
    .map(([name = "", latitude, longitude]) => ({ name, latitude: Number(latitude), longitude: Number(longitude) }));
}

export function nearestDataCentre(to: Position): Place {
  return DATA_CENTRES[indexOfNearest(DATA_CENTRES, to)] as Place;
}

/** An edge runs in the client's own city, so only a place with a data centre can send traffic through its edge. */
export function hasDataCentre(place: Position): boolean {
  return kmBetween(nearestDataCentre(place), place) < 60;
}

/**
 * A data centre that Cloudflare could choose for each location hint. A hint names only a part of a continent, and no
 * Durable Object starts in South America, Africa or the Middle East.
 */
const HINTED: Readonly<Record<string, string>> = {
  enam: "ORD",
  wnam: "SJC",
  sam: "IAD",
  weur: "CDG",
  eeur: "WAW",
  afr: "MRS",
  me: "FRA",
  apac: "HKG",
  "apac-se": "CGK",
  "apac-ne": "KIX",
  oc: "SYD",
};

export function hintedDataCentre(hint: string): Place {
  const found = DATA_CENTRES.find(({ name }) => name === HINTED[hint]);
  if (!found) throw new Error(`the benchmark has no data centre for the location hint ${hint}`);
  return found;
}
