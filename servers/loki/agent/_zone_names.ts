/** The abbreviations that the time zone database uses today, by their offset in hours. */
const NAMES: readonly (readonly [hours: number, names: readonly string[]])[] = [
  [-11, ["SST"]],
  [-10, ["HST"]],
  [-9, ["AKST", "HDT"]],
  [-8, ["AKDT", "PST"]],
  [-7, ["MST", "PDT"]],
  [-6, ["CST", "MDT"]],
  [-5, ["CDT", "CST", "EST"]],
  [-4, ["AST", "CDT", "EDT"]],
  [-3.5, ["NST"]],
  [-3, ["ADT"]],
  [-2.5, ["NDT"]],
  [0, ["WET"]],
  [1, ["BST", "CET", "IST", "WAT", "WEST"]],
  [2, ["CAT", "CEST", "EET", "IST", "SAST"]],
  [3, ["EAT", "EEST", "IDT", "MSK"]],
  [5, ["PKT"]],
  [5.5, ["IST"]],
  [7, ["WIB"]],
  [8, ["AWST", "CST", "HKT", "PST", "WITA"]],
  [9, ["JST", "KST", "WIT"]],
  [9.5, ["ACST"]],
  [10, ["AEST", "ChST"]],
  [10.5, ["ACDT"]],
  [11, ["AEDT"]],
  [12, ["NZST"]],
  [13, ["NZDT"]],
];

/** The offsets in minutes that each abbreviation can mean. */
export const ZONE_OFFSETS: Map<string, number[]> = new Map();
for (const [hours, names] of NAMES) {
  for (const name of names) ZONE_OFFSETS.set(name, [...ZONE_OFFSETS.get(name) ?? [], hours * 60]);
}

/** The abbreviations that may also be the first word of a message. */
export const WORDS: readonly string[] = ["ADT", "AST", "CAT", "EAT", "SAST", "SST", "WEST", "WET"];
