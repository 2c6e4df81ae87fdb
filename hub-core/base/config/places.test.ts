import * as fc from "fast-check";
import { expect, test } from "vitest";
import { greatCircleKm } from "../network/great-circle.ts";
import { CLOUD_REGIONS, DATA_CENTRES } from "./places/cloud-regions.ts";
import { areasCalled } from "./places/gazetteer.ts";
import { keyOfName, nameKey } from "./places/name-key.ts";
import { PackedLines } from "./places/packed-lines.ts";
import released from "./places/released-places.json" with { type: "json" };
import { AREAS, CITIES } from "./places/world.ts";
import { findAirport, findPlace, suggestPlace } from "./places.ts";

test.each([
  ["Köln", "Cologne, NW, DE"],
  ["Cologne", "Cologne, NW, DE"],
  ["Koeln", "Cologne, NW, DE"],
  ["Wien", "Vienna, AT"],
  ["Muenchen", "Munich, BY, DE"],
  ["Duesseldorf", "Düsseldorf, NW, DE"],
  ["Москва", "Moscow, RU"],
  ["東京", "Tokyo, JP"],
  ["Ciudad de México", "Mexico City, DIF, MX"],
  ["  Bangalore ", "Bengaluru, KA, IN"],
  ["Saigon", "Ho Chi Minh City, VN"],
  ["Kiev", "Kyiv, UA"],
  ["New York City", "New York, NY, US"],
  ["SÃO-PAULO", "São Paulo, SP, BR"],
  ["Frankfurt/Main", "Frankfurt, HE, DE"],
  ["Saint Louis", "St Louis, MO, US"],
  ["Lucerne", "Luzern, CH"],
  ["Malta", "Valletta, MT"],
  ["St. Gallen", "Sankt Gallen, CH"],
  ["Aarhus", "Århus, DK"],
  ["La Coruña", "A Coruña, ES"],
  ["Venedig", "Venice, IT"],
  ["Kuwait", "Kuwait City, KW"],
  ["თბილისი", "Tbilisi, GE"],
  ["臺北", "Taipei, TW"],
  ["Gurugram", "Gurgaon, CH, IN"],
  ["Hanover", "Hannover, NI, DE"],
  ["Bakı", "Baku, AZ"],
])("CONFIG-18: the city %s is %s, in whatever language and spelling", (query, label) => {
  expect(findPlace(query)).toMatchObject({ label, matched: "city" });
});

test.each([
  ["tokyo, japan", "Tokyo, JP"],
  ["Paris (France)", "Paris, FR"],
  ["Paris, TX", "Paris, TX, US"],
  ["London Ontario", "London, ON, CA"],
  ["London, UK", "London, ENG, GB"],
  ["Portland, Maine, United States", "Portland, ME, US"],
  ["San Jose, CA", "San Jose, CA, US"],
  ["Deutschland, Frankfurt (Oder)", "Frankfurt (Oder), BR, DE"],
  ["Sydney NSW", "Sydney, NSW, AU"],
])("CONFIG-18: %s is the city in that country or state", (query, label) => {
  expect(findPlace(query)).toMatchObject({ label });
});

test.each([
  ["nbo", "Nairobi", "airport"],
  ["NYC", "New York", "airport"],
  ["EGLL", "London", "airport"],
  ["ATH", "Athens", "airport"],
  ["ULM", "Ulm", "city"],
  ["DEFRA", "Frankfurt", "cloud-region"],
])("CONFIG-18: the code %s is %s", (query, name, matched) => {
  expect(findPlace(query)).toMatchObject({ name, matched });
});

test.each([
  ["us-west-2", "Boardman"],
  ["us-west2", "Los Angeles"],
  ["uswest2", "Quincy"],
  ["West US 2", "Quincy"],
  ["us_east_1", "Ashburn"],
  ["Virginia", "Ashburn"],
  ["us-east-1 (N. Virginia)", "Ashburn"],
  ["US East (N. Virginia)", "Ashburn"],
  ["Asia Pacific (Tokyo)", "Tokyo"],
  ["us-east-1a", "Ashburn"],
  ["use1-az1", "Ashburn"],
  ["apne1-az4", "Tokyo"],
  ["us-west-2-lax-1a", "Los Angeles"],
  ["usw2-lax1-az1", "Los Angeles"],
  ["us-east-1-wl1-bos-wlz-1", "Boston"],
  ["europe-west1-b", "Saint-Ghislain"],
  ["westus2-az1", "Quincy"],
  ["weur", "Frankfurt"],
  ["eu-frankfurt-1", "Frankfurt"],
  ["fr-par-2", "Paris"],
  ["nyc3", "New York"],
  ["fsn1-dc14", "Falkenstein"],
  ["GRA11", "Gravelines"],
  ["LIM3", "Limburg an der Lahn"],
  ["ERI1", "London"],
  ["pe-lim", "Lima"],
  ["us-east-1-lim-1a", "Lima"],
  ["se-sto", "Stockholm"],
  ["tor1", "Toronto"],
  ["mon01", "Montreal"],
  ["hetzner us-west", "Hillsboro"],
  ["hetzner ap-southeast", "Singapore"],
  ["Hetzner hel1-dc2", "Helsinki"],
  ["ash-dc1", "Ashburn"],
  ["eu-west-gra", "Gravelines"],
  ["eu-central-waw", "Warsaw"],
  ["us-chi1", "Chicago"],
  ["us-sjo1", "San Jose"],
  ["ch-dk-2", "Zurich"],
  ["exoscale:ch-gva-2", "Geneva"],
  ["de/txl", "Berlin"],
  ["vultr:ams", "Amsterdam"],
  ["linode us-east", "Newark"],
  ["alibaba:ap-southeast-3", "Kuala Lumpur"],
])("CONFIG-18: the cloud region or zone %s is in %s", (query, name) => {
  expect(findPlace(query)).toMatchObject({ name, matched: "cloud-region" });
});

test("CONFIG-18: a state, a country or an unknown data centre is not taken for a town elsewhere", () => {
  for (const query of ["Florida", "Colorado", "Ontario", "Wyoming, USA", "Egypt", "aaa1"])
    expect(findPlace(query), query).toBeUndefined();
  const meant = ["Florida, CU", "Washington", "Singapore", "LIM", "la-paz"].map((query) => findPlace(query)?.country);
  expect(meant).toEqual(["CU", "US", "SG", "PE", "BO"]);
  for (const [code, place] of Object.entries(DATA_CENTRES)) expect(findPlace(place), code).toBeDefined();
});

const linesOf = (list: typeof AREAS): string[] => new PackedLines(list, keyOfName).containing("");
const capitalized = (name: string): string => name.charAt(0).toUpperCase() + name.slice(1);

test("CONFIG-18: no name of a state or country, in any letter case, is read as a place elsewhere", () => {
  const elsewhere = linesOf(AREAS).flatMap((line) => {
    const [name = "", area = ""] = line.split(" ");
    if (!/^[a-z]{3,}$/.test(name) || area.toLowerCase().endsWith(`.${name}`)) return [];
    return [name, capitalized(name), name.toUpperCase()].filter((query) => {
      const place = findPlace(query);
      return place && !areasCalled(name).some((each) => each.startsWith(place.country));
    });
  });
  // In capitals, it is the code of Genoa's airport.
  expect(elsewhere).toEqual(["GOA"]);
  for (const query of ["Vaud", "vaud", "antioquia", "Mie", "Var", "Antioquia", "Edo", "Samar", "Rakai", "USA"])
    expect(findPlace(query), query).toBeUndefined();
  expect(findPlace("Goa")?.label).toMatch(/, GA, IN$/);
});

test("CONFIG-18: the name of a large city is never read as an airport code, unless it is written like one", () => {
  const large = linesOf(CITIES).filter((line) => /^[A-Z][a-z]{2,3};.*;\d{3,}$/.test(line));
  expect(large.length).toBeGreaterThan(100);
  for (const [name = ""] of large.map((line) => line.split(";")))
    expect(nameKey(findPlace(name)?.name ?? "unknown"), name).toBe(nameKey(name));
  const meant = ["Man", "MAN", "man", "Lira", "LIRA", "Lhr", "PAE", "SAL", "sal"].map(
    (query) => findPlace(query)?.country,
  );
  expect(meant).toEqual(["CI", "GB", "GB", "UG", "IT", "GB", "US", "SV", "SV"]);
});

test("CONFIG-18: the code of a data centre is always an airport", () => {
  expect(["GOA", "ABA", "USA", "SBG"].map((code) => findAirport(code)?.country)).toEqual(["IT", "RU", "US", "ID"]);
});

test("every listed cloud region has a place, and its zones have the same one", () => {
  for (const [provider, regions] of Object.entries(CLOUD_REGIONS)) {
    for (const [id, place] of Object.entries(regions)) {
      expect(findPlace(`${provider}:${id}`), id).toMatchObject({ coordinates: findPlace(place)?.coordinates });
    }
  }
  for (const id of Object.keys(CLOUD_REGIONS.aws)) expect(findPlace(`${id}b`)?.name, id).toBe(findPlace(id)?.name);
  for (const id of Object.keys(CLOUD_REGIONS.google)) expect(findPlace(`${id}-b`)?.name, id).toBe(findPlace(id)?.name);
});

test("a name of several places means the largest, and the others are named so that they can be asked for", () => {
  for (const [query, taken, other] of [
    ["Portland", "Portland, OR, US", "Portland, ME, US"],
    ["London", "London, ENG, GB", "London, ON, CA"],
    ["Cambridge", "Cambridge, ENG, GB", "Cambridge, MA, US"],
    ["Frankfurt", "Frankfurt, HE, DE", "Frankfurt (Oder), BR, DE"],
    ["San José", "San Jose, CA, US", "San José, CR"],
    ["ap-southeast-3", "Jakarta, ID", "Kuala Lumpur, MY"],
  ] as const) {
    const place = findPlace(query);
    expect(place).toMatchObject({ label: taken, others: expect.arrayContaining([other]) });
    for (const label of [taken, ...(place?.others ?? [])]) expect(findPlace(label)?.label).toBe(label);
  }
  expect(findPlace("Nairobi")?.others).toEqual([]);
});

test.each([
  ["Nairobbi", "Nairobi"],
  ["Lonodn, UK", "London"],
  ["Frankfurt a. M.", "Frankfurt, HE, DE"],
  ["Paris, Germany", "Paris, FR"],
  ["us-est-1", "us-east-1"],
  ["Germany", "Berlin, DE"],
  ["10115 Berlin", "Berlin, DE"],
])("CONFIG-18: %s is unknown, and %s is suggested", (query, suggestion) => {
  expect(findPlace(query)).toBeUndefined();
  expect(suggestPlace(query)).toBe(suggestion);
  expect(findPlace(suggestion)).toBeDefined();
});

test("CONFIG-18: any text is a place on the globe or unknown, and a suggestion is understood", async () => {
  const words = fc.constantFrom("ca", "paris", "US", "saint", "-", ",", "東京", "2", "eu", "`", "\n", "!", ";");
  const text = fc.oneof(
    fc.string({ unit: "binary" }),
    fc.array(words, { maxLength: 40 }).map((all) => all.join(" ")),
  );
  await fc.assert(
    fc.property(text, (query) => {
      const place = findPlace(query);
      const { latitude, longitude } = place?.coordinates ?? { latitude: 0, longitude: 0 };
      expect(Math.abs(latitude) <= 90 && Math.abs(longitude) <= 180).toBe(true);
      const suggestion = place ? undefined : suggestPlace(query);
      if (suggestion !== undefined) expect(findPlace(suggestion)).toBeDefined();
    }),
    { seed: 18, numRuns: 50 },
  );
  expect(findPlace("")).toBeUndefined();
  expect(findPlace("x".repeat(1_000_000))).toBeUndefined();
});

/** Names that the first release placed wrongly, with the right place. */
const CORRECTED: Readonly<Record<string, string>> = {
  "us-west-2": "Boardman",
  "us-west1": "The Dalles",
  "us-east1": "Moncks Corner",
  "me-central-1": "Dubai",
  "eu-jovanovac-1": "Kragujevac",
  LCA: "Larnaca",
  NAN: "Nadi",
};
/** Two sources can place the centre of a large city this far apart. */
const SAME_CITY_KM = 15;

test("names that the first release accepted resolve to the same places", () => {
  for (const [query, at] of Object.entries(released)) {
    const place = findPlace(query);
    const [latitude = 0, longitude = 0] = at.split(",").map(Number);
    if (query in CORRECTED) expect(place?.name, query).toBe(CORRECTED[query]);
    else if (!place) expect.fail(`${query} is unknown`);
    else expect(greatCircleKm({ latitude, longitude }, place.coordinates), query).toBeLessThan(SAME_CITY_KM);
  }
});
