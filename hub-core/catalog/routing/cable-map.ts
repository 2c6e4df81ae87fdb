/**
 * A rough map of the Internet's backbone: cable landing points, exchange cities and the main transit corridors between
 * them, from general knowledge of submarine and terrestrial cables. It only needs to capture large detours. For
 * example, no cable links Brazil to India, and Europe reaches Asia through Suez.
 */
export interface Waypoint {
  readonly name: string;
  readonly latitude: number;
  readonly longitude: number;
  /** Directly connected waypoints. Each corridor is listed at only one of its ends. */
  readonly onwards: readonly string[];
}

/** Each line has a name, a latitude, a longitude and the waypoints onwards. */
const TABLE = `\
new-york 40.7 -74 ashburn chicago montreal toronto fortaleza bude dublin london paris
ashburn 39 -77.5 atlanta chicago madrid
miami 25.8 -80.2 atlanta mexico-city panama fortaleza rio
atlanta 33.7 -84.4 dallas
chicago 41.9 -87.6 denver toronto dallas seattle
dallas 32.8 -96.8 denver los-angeles queretaro
denver 39.7 -105 san-jose los-angeles seattle
los-angeles 34 -118.2 san-jose tokyo honolulu hong-kong taipei manila auckland sydney
san-jose 37.3 -121.9 seattle tokyo
seattle 47.6 -122.3 vancouver tokyo
toronto 43.7 -79.4 montreal
montreal 45.5 -73.6
vancouver 49.3 -123.1
mexico-city 19.4 -99.1 queretaro
queretaro 20.6 -100.4
panama 9 -79.5 bogota lima
bogota 4.7 -74.1 lima
fortaleza -3.7 -38.5 rio lisbon
rio -22.9 -43.2 sao-paulo
sao-paulo -23.5 -46.6 buenos-aires
buenos-aires -34.6 -58.4 santiago
santiago -33.4 -70.7 lima
lima -12 -77
london 51.5 -0.1 dublin bude paris amsterdam oslo
dublin 53.3 -6.3
bude 50.8 -4.5
paris 48.9 2.4 marseille madrid frankfurt amsterdam milan
marseille 43.3 5.4 milan palermo alexandria tel-aviv
madrid 40.4 -3.7 lisbon
lisbon 38.7 -9.1 dakar cape-town
amsterdam 52.4 4.9 frankfurt copenhagen
frankfurt 50.1 8.7 copenhagen zurich warsaw vienna
zurich 47.4 8.5 milan
milan 45.5 9.2 vienna palermo tel-aviv
copenhagen 55.7 12.6 stockholm oslo
stockholm 59.3 18.1 helsinki oslo
oslo 59.9 10.8
helsinki 60.2 24.9 moscow
warsaw 52.2 21 vienna moscow
vienna 48.2 16.4 sofia
sofia 42.7 23.3 istanbul athens
istanbul 41 29
moscow 55.8 37.6
athens 38 23.7 palermo tel-aviv
palermo 38.1 13.4 alexandria
tel-aviv 32.1 34.8
alexandria 31.2 29.9 suez
suez 29.97 32.5 jeddah
jeddah 21.5 39.2 djibouti karachi
djibouti 11.6 43.1 mombasa mumbai fujairah colombo
fujairah 25.1 56.3 dubai mumbai karachi
dubai 25.2 55.3 doha
doha 25.3 51.5
karachi 24.9 67 mumbai
mombasa -4.05 39.7 mtunzini
johannesburg -26.2 28 cape-town mtunzini
mtunzini -28.7 32
cape-town -33.9 18.4 lagos
lagos 6.5 3.4 dakar
dakar 14.7 -17.5
mumbai 19.1 72.9 chennai delhi hyderabad colombo
chennai 13.1 80.3 hyderabad singapore kuala-lumpur
delhi 28.6 77.2
hyderabad 17.4 78.5
colombo 6.9 79.9 singapore
singapore 1.35 103.8 kuala-lumpur jakarta hong-kong manila bangkok ho-chi-minh-city tokyo perth
kuala-lumpur 3.1 101.7
jakarta -6.2 106.8 perth
bangkok 13.8 100.5 hong-kong
ho-chi-minh-city 10.8 106.7 hong-kong
hong-kong 22.3 114.2 taipei manila shanghai tokyo busan
manila 14.6 121 guam
taipei 25 121.5 osaka tokyo
shanghai 31.2 121.5 busan tokyo
seoul 37.6 127 busan
busan 35.2 129.1 osaka
tokyo 35.7 139.7 osaka guam sydney
osaka 34.7 135.5
guam 13.5 144.8 honolulu sydney
perth -31.95 115.9 adelaide
adelaide -34.9 138.6 melbourne
melbourne -37.8 145 sydney canberra
canberra -35.3 149.1 sydney
sydney -33.9 151.2 auckland honolulu
auckland -36.8 174.8 honolulu
honolulu 21.3 -157.9`;

export const WAYPOINTS: readonly Waypoint[] = TABLE.split("\n").map((line) => {
  const [name = "", latitude, longitude, ...onwards] = line.split(" ");
  return { name, latitude: Number(latitude), longitude: Number(longitude), onwards };
});
