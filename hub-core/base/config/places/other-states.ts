/**
 * The gazetteer has the states of only eight countries. These are the states and provinces of other countries whose
 * names are also an airport code, or another name of a city elsewhere.
 */
import { nameKey } from "./name-key.ts";

const BY_COUNTRY: Readonly<Record<string, string>> = {
  AM: "Tavus",
  AZ: "Qax",
  BJ: "Oueme, Zou",
  BT: "Gasa",
  CH: "Jura, Vaud",
  CI: "Comoe",
  CO: "Antioquia",
  CV: "Sal",
  CY: "Baf",
  EE: "Rae, Tapa, Tori, Turi",
  ET: "Amara",
  FJ: "Ba, Bua, Lau",
  FR: "Ain, Lot, Var",
  GH: "Bono, Central",
  GW: "Oio",
  HT: "Sid",
  HU: "Vas",
  IT: "Alessandria",
  JM: "Saint James",
  JP: "Mie",
  LS: "Berea",
  ME: "Bar",
  MH: "Aur",
  MK: "Vinica",
  ML: "Gao",
  MM: "Chin, Mon",
  MU: "Moka",
  NG: "Edo",
  NO: "Vestland",
  NR: "Boe",
  PH: "Samar",
  SC: "Plaisance",
  SO: "Bay",
  TH: "Nan, Tak",
  TW: "Lienchiang",
  UG: "Kumi",
  VE: "Guarico",
  WF: "Alo",
};

const countries = new Map(
  Object.entries(BY_COUNTRY).flatMap(([country, names]) => names.split(", ").map((name) => [nameKey(name), country])),
);

export function countryOfState(name: string): string | undefined {
  return countries.get(nameKey(name));
}
