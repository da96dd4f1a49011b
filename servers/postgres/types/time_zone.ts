/** Time zones: those of the platform's database, abbreviations, and POSIX specifications. */
import {
  civilOf,
  daysInMonth,
  daysOf,
  modulo,
  pad,
  SECOND,
  type Timestamp,
  UNIX_EPOCH,
  weekdayOf,
} from "./calendar.ts";
import { invalidParameter, raise } from "./errors.ts";
import * as exact from "./exact.ts";
import { memoize } from "./memoize.ts";
import type { CallContext } from "./type.ts";

/** Instants are seconds since 2000, and offsets are seconds east of Greenwich. */
export interface TimeZone {
  readonly name: string;
  offsetAt(instant: number): number;
  abbreviationAt(instant: number): string;
}

const DAY_SECONDS = 86400;
const CYCLE_SECONDS = 146097 * DAY_SECONDS;

/** An offset in hours or, where that has changed over time, the name of a zone. */
type Meaning = number | string;

const ABBREVIATIONS_BY_MEANING: readonly (readonly [Meaning, readonly string[]])[] = [
  [-10, ["HST", "TAHT"]],
  [-9.5, ["MART"]],
  [-9, ["AKST", "GAMT"]],
  [-8, ["AKDT", "PST"]],
  [-7, ["MST", "PDT"]],
  [-6, ["CST", "GALT", "MDT"]],
  [-5, ["ACT", "CDT", "COT", "EST", "PET"]],
  [-4, ["AMT", "AST", "BOT", "EDT"]],
  [-3.5, ["NFT", "NST"]],
  [-3, ["ADT", "BRA", "BRT", "CLST", "GFT", "PMST", "PYST", "UYT", "WGT"]],
  [-2.5, ["NDT"]],
  [-2, ["BRST", "FNT", "PMDT", "UYST", "WGST"]],
  [-1, ["AZOT", "EGT", "FNST"]],
  [0, ["AZOST", "EGST", "GMT", "UCT", "UT", "UTC", "WET", "Z", "ZULU"]],
  [1, ["BST", "CET", "MET", "MEZ", "WAT", "WETDST"]],
  [2, ["BDST", "CEST", "CETDST", "EET", "IST", "MEST", "MESZ", "METDST", "SAST"]],
  [3, ["EAT", "EEST", "EETDST", "FET", "IDT"]],
  [3.5, ["IRT"]],
  [4, ["MSD", "MUT", "RET", "SCT"]],
  [4.5, ["AFT"]],
  [5, ["MUST", "MVT", "PKT", "TFT", "TJT", "UZT"]],
  [5.75, ["NPT"]],
  [6, ["ALMT", "BDT", "BTT", "KGST", "PKST", "UZST", "XJT", "YEKST"]],
  [6.5, ["MMT"]],
  [7, ["ALMST", "CXT", "ICT", "WAST"]],
  [8, ["AWST", "BNT", "BORT", "CCT", "HKT", "MYT", "PHT", "WADT"]],
  [8.75, ["ACWST"]],
  [9, ["AWSST", "JAYT", "JST", "KST", "PWT", "ULAST", "WDT"]],
  [9.5, ["ACST", "CAST"]],
  [10, ["AEST", "CHUT", "DDUT", "KDT", "LIGT", "MPT", "PGT", "TRUT", "YAPT"]],
  [10.5, ["ACDT", "ACSST", "CADT", "LHST", "SADT"]],
  [11, ["AEDT", "AESST", "PONT", "VUT"]],
  [12, ["FJT", "GILT", "MHT", "NZST", "NZT", "TVT", "WAKT", "WFT"]],
  [12.75, ["CHAST"]],
  [13, ["FJST", "NZDT", "TOT"]],
  [13.75, ["CHADT"]],
  ["America/Argentina/Buenos_Aires", ["ART", "ARST"]],
  ["America/Asuncion", ["PYT"]],
  ["America/Caracas", ["VET"]],
  ["America/Guyana", ["GYT"]],
  ["America/Santiago", ["CLT"]],
  ["Antarctica/Davis", ["DAVT"]],
  ["Antarctica/Mawson", ["MAWT"]],
  ["Asia/Anadyr", ["ANAST", "ANAT"]],
  ["Asia/Ashgabat", ["TMT"]],
  ["Asia/Baku", ["AZST", "AZT"]],
  ["Asia/Bishkek", ["KGT"]],
  ["Asia/Colombo", ["LKT"]],
  ["Asia/Irkutsk", ["IRKST", "IRKT"]],
  ["Asia/Kamchatka", ["PETST", "PETT"]],
  ["Asia/Krasnoyarsk", ["KRAST", "KRAT"]],
  ["Asia/Magadan", ["MAGST", "MAGT"]],
  ["Asia/Novosibirsk", ["NOVST", "NOVT"]],
  ["Asia/Omsk", ["OMSST", "OMST"]],
  ["Asia/Singapore", ["SGT"]],
  ["Asia/Tbilisi", ["GEST", "GET"]],
  ["Asia/Ulaanbaatar", ["ULAT"]],
  ["Asia/Vladivostok", ["VLAST", "VLAT"]],
  ["Asia/Yakutsk", ["YAKST", "YAKT"]],
  ["Asia/Yekaterinburg", ["YEKT"]],
  ["Asia/Yerevan", ["AMST"]],
  ["Atlantic/Stanley", ["FKST", "FKT"]],
  ["Australia/Lord_Howe", ["LHDT"]],
  ["Europe/Moscow", ["MSK"]],
  ["Europe/Volgograd", ["VOLT"]],
  ["Indian/Chagos", ["IOT"]],
  ["Pacific/Easter", ["EASST", "EAST"]],
  ["Pacific/Fakaofo", ["TKT"]],
  ["Pacific/Kiritimati", ["LINT"]],
  ["Pacific/Kosrae", ["KOST"]],
  ["Pacific/Niue", ["NUT"]],
  ["Pacific/Rarotonga", ["CKT"]],
];

const ABBREVIATIONS = new Map(
  ABBREVIATIONS_BY_MEANING.flatMap(([meaning, names]) =>
    names.map((name) => [name, meaning] as const)
  ),
);

/** Prints `+HH`, with minutes and seconds where they are not zero. */
export function formatOffset(offset: number, withMinutes = false): string {
  const size = Math.abs(offset);
  const minutes = withMinutes || size % 3600 !== 0 ? `:${pad(size / 60 % 60 | 0)}` : "";
  return `${offset < 0 ? "-" : "+"}${pad(size / 3600 | 0)}${minutes}${
    size % 60 ? `:${pad(size % 60)}` : ""
  }`;
}

/** Reads `[+-]H[:M[:S]]` as seconds. */
function parseOffset(text: string): number {
  const [hours = 0, minutes = 0, seconds = 0] = text.match(/\d+/g)?.map(Number) ?? [];
  return (hours * 3600 + minutes * 60 + seconds) * (/[-−]/.test(text) ? -1 : 1) + 0;
}

export function fixedZone(offset: number, name = "", abbreviation = name): TimeZone {
  return { name, offsetAt: () => offset, abbreviationAt: () => abbreviation };
}

/** Looks up how the platform names a zone at an instant. Its rules repeat every 400 years. */
function zoneNamer(
  timeZone: string,
  timeZoneName: "longOffset" | "short" | "long",
  locale = "en-US",
): (instant: number) => string {
  let format: Intl.DateTimeFormat | undefined;
  return (instant) => {
    format ??= new Intl.DateTimeFormat(locale, { timeZone, timeZoneName });
    const near = instant > CYCLE_SECONDS
      ? CYCLE_SECONDS + instant % CYCLE_SECONDS
      : Math.max(instant, -CYCLE_SECONDS);
    return format.formatToParts(near * 1000 - UNIX_EPOCH / 1000).find(({ type }) =>
      type === "timeZoneName"
    )!.value;
  };
}

/** The words that IANA's database has for times since 1970. The platform has more, where IANA has only offsets. */
const IANA_ABBREVIATION =
  /^(?:(?:A[CEKW]?|[CEHKMNP]|NZ)[DS]T|[CEW]ES?T|[CEW]AT|BST|GMT|HKT|I[DS]T|JST|MS[DK]|PKT|SAST|UTC|WI(?:B|T|TA))$/;

/** The zones for which the platform has other words than IANA, or none, with IANA's by the offset in hours. */
const RESPELLED: readonly [zones: RegExp, byOffset: Record<number, string>][] = [
  [/^WET$|Lisbon|Canary|Fae?roe|Madeira/, { 0: "WET" }],
  [/Isle_of_Man|Jersey|Guernsey/, { 1: "BST" }],
  [/Midway|Pago_Pago/, { [-11]: "SST" }],
  [/Guam|Saipan/, { 10: "ChST" }],
  [/Taipei/, { 8: "CST" }],
  [/Famagusta/, { 2: "EET", 3: "EEST" }],
  [/Kirov|Volgograd/, { 3: "MSK" }],
  [/Hermosillo|Mazatlan|Dawson|Whitehorse/, { [-7]: "MST" }],
  [/Adak/, { [-10]: "HST", [-9]: "HDT" }],
  [/Azores|Troll/, { 0: "+00" }],
  [/Minsk/, { 3: "+03" }],
  [/Colombo/, { 5.5: "+0530" }],
  [/Dhaka/, { 6: "+06" }],
  [/Casey/, { 8: "+08" }],
  [/Jakarta|Pontianak/, { 7: "WIB" }],
  [/Makassar/, { 8: "WITA" }],
  [/Jayapura/, { 9: "WIT" }],
  [/Karachi/, { 5: "PKT" }],
  [/EST5EDT/, { [-5]: "EST", [-4]: "EDT" }],
  [/CST6CDT/, { [-6]: "CST", [-5]: "CDT" }],
  [/MST7MDT/, { [-7]: "MST", [-6]: "MDT" }],
  [/PST8PDT/, { [-8]: "PST", [-7]: "PDT" }],
];

/** The platform has no table of abbreviations, but most follow from the English names of a zone. */
function abbreviator(name: string, offsetAt: TimeZone["offsetAt"]): TimeZone["abbreviationAt"] {
  const respelled = RESPELLED.find(([zones]) => zones.test(name))?.[1];
  const short = ["en-US", "en-GB", "en-AU", "en-ZA", "en-CA", "en-IE"].map((locale) =>
    zoneNamer(name, "short", locale)
  );
  const long = zoneNamer(name, "long");
  const named = memoize((instant: number) => {
    for (const namer of short) if (IANA_ABBREVIATION.test(namer(instant))) return namer(instant);
    const words = long(instant);
    if (words.startsWith("Moscow")) return words.includes("Summer") ? "MSD" : "MSK";
    if (words.startsWith("Hong Kong Standard")) return "HKT";
    if (/^(Japan|Korea|China|India |Israel|Cuba|Philippine)/.test(words)) {
      return words.replace(/[^A-Z]/g, "");
    }
  });
  const winterAndSummer = [daysOf(2005, 1, 15) * DAY_SECONDS, daysOf(2005, 7, 15) * DAY_SECONDS];
  return (instant) => {
    const offset = offsetAt(instant);
    if (offset % 900 !== 0 && offset === offsetAt(-CYCLE_SECONDS)) return "LMT";
    // Names are only recorded from 1970 on.
    const alike = winterAndSummer.find((other) => offsetAt(other) === offset);
    return respelled?.[offset / 3600] ??
      named(instant * SECOND < UNIX_EPOCH ? alike ?? instant : instant) ??
      formatOffset(offset).replaceAll(":", "");
  };
}

function platformZone(given: string): TimeZone | undefined {
  // The platform also knows offsets and three-letter aliases, which are not in the IANA database.
  if (/^[^a-z]|^(?![cemw]et|[ehm]st|prc|ro[ck])[a-z]{3}$/i.test(given)) return undefined;
  let canonical: string;
  try {
    canonical = new Intl.DateTimeFormat("en-US", { timeZone: given }).resolvedOptions().timeZone;
  } catch {
    return undefined;
  }
  const namer = zoneNamer(canonical, "longOffset");
  const atMidnight = memoize((day: number) => parseOffset(namer(day * DAY_SECONDS)), 8192);
  const offsetAt = (instant: number) => {
    const day = Math.floor(instant / DAY_SECONDS);
    const offset = atMidnight(day);
    return offset === atMidnight(day + 1) ? offset : parseOffset(namer(instant));
  };
  const name = canonical.toLowerCase() === given.toLowerCase() ? canonical : given;
  return { name, offsetAt, abbreviationAt: abbreviator(canonical, offsetAt) };
}

const NAME = "([A-Z_/]*|<[^>]*>)";
const OFFSET = "[+-]?\\d{1,3}(?::[0-5]?\\d){0,2}";
const RULE = `((?:M\\d\\d?\\.[1-5]\\.[0-6]|J?\\d{1,3})(?:/${OFFSET})?)`;
const POSIX = new RegExp(
  `^${NAME}(${OFFSET})(?:(?=[A-Z<])${NAME}(${OFFSET})?(?:,${RULE},${RULE})?)?$`,
);

/** The local time at which a POSIX rule takes effect in a year. */
function transition(rule: string, year: number): number {
  const [date = "", time = "2"] = rule.split("/");
  const [number = 0, week = 0, weekday = 0] = date.match(/\d+/g)!.map(Number);
  let days = daysOf(year, 1, number + 1);
  if (date[0] === "J") days = number < 60 ? days - 1 : daysOf(year, 3, number - 59);
  if (date[0] === "M") {
    const earliest = daysOf(year, number, Math.min(week * 7, daysInMonth(year, number)) - 6);
    days = earliest + modulo(weekday - weekdayOf(earliest), 7);
  }
  return days * DAY_SECONDS + parseOffset(time);
}

/** PostgreSQL 15, appendix B.5. */
function posixZone(name: string): TimeZone | undefined {
  const match = POSIX.exec(name);
  if (match === null) return undefined;
  const [, standardName, west, summerName, summerWest, start = "M3.2.0", end = "M11.1.0"] = match;
  const standard = 0 - parseOffset(west!);
  if (Math.abs(standard) >= 7 * DAY_SECONDS) return undefined;
  const summer = summerWest === undefined ? standard + 3600 : 0 - parseOffset(summerWest);
  const isSummer = (instant: number) => {
    if (summerName === undefined) return false;
    const { year } = civilOf(Math.floor((instant + standard) / DAY_SECONDS));
    const from = transition(start, year) - standard;
    const to = transition(end, year) - summer;
    return from < to ? instant >= from && instant < to : instant >= from || instant < to;
  };
  return {
    name,
    offsetAt: (instant) => isSummer(instant) ? summer : standard,
    abbreviationAt: (instant) =>
      (isSummer(instant) ? summerName : standardName)!.replace(/[<>]/g, ""),
  };
}

/** Finds a zone by its full name or POSIX specification. */
export const findZone: (name: string) => TimeZone | undefined = memoize((name: string) => {
  const upper = name.toUpperCase();
  if (upper === "UTC" || upper === "GMT") return fixedZone(0, upper);
  if (/^Etc\/GMT[+-]?0?$/.test(name)) return fixedZone(0, name, "GMT");
  return name.length > 255 ? undefined : platformZone(name) ?? posixZone(upper);
});

/** Names that the platform accepts but may not list, since it prefers an older spelling or has no place for them. */
const UNLISTED_ZONES =
  `UTC GMT CET EET MET WET EST MST HST EST5EDT CST6CDT MST7MDT PST8PDT Etc/UTC Etc/GMT
  Africa/Asmara America/Atikokan America/Nuuk America/Indiana/Indianapolis
  America/Kentucky/Louisville America/Argentina/Buenos_Aires America/Argentina/Catamarca
  America/Argentina/Cordoba America/Argentina/Jujuy America/Argentina/Mendoza Asia/Ho_Chi_Minh
  Asia/Kathmandu Asia/Kolkata Asia/Yangon Atlantic/Faroe Europe/Kyiv Pacific/Chuuk Pacific/Kanton
  Pacific/Pohnpei US/Alaska US/Arizona US/Central US/Eastern US/Hawaii US/Mountain US/Pacific
  Africa/Timbuktu America/Argentina/ComodRivadavia America/Atka America/Ensenada
  America/Fort_Wayne America/Knox_IN America/Montreal America/Nipigon America/Pangnirtung
  America/Porto_Acre America/Rainy_River America/Rosario America/Santa_Isabel America/Shiprock
  America/Thunder_Bay America/Virgin America/Yellowknife Antarctica/South_Pole Asia/Ashkhabad
  Asia/Choibalsan Asia/Chongqing Asia/Chungking Asia/Dacca Asia/Harbin Asia/Istanbul Asia/Kashgar
  Asia/Macao Asia/Tel_Aviv Asia/Thimbu Asia/Ujung_Pandang Asia/Ulan_Bator Atlantic/Jan_Mayen
  Australia/ACT Australia/Canberra Australia/Currie Australia/LHI Australia/NSW Australia/North
  Australia/Queensland Australia/South Australia/Tasmania Australia/Victoria Australia/West
  Australia/Yancowinna Brazil/Acre Brazil/DeNoronha Brazil/East Brazil/West Canada/Atlantic
  Canada/Central Canada/Eastern Canada/Mountain Canada/Newfoundland Canada/Pacific
  Canada/Saskatchewan Canada/Yukon Chile/Continental Chile/EasterIsland Cuba Egypt Eire Etc/GMT-0
  Etc/GMT0 Etc/Greenwich Etc/UCT Etc/Universal Etc/Zulu Europe/Belfast Europe/Nicosia
  Europe/Tiraspol Europe/Uzhgorod Europe/Zaporozhye GB GB-Eire GMT+0 GMT-0 GMT0 Greenwich Hongkong
  Iceland Iran Israel Jamaica Japan Kwajalein Libya Mexico/BajaNorte Mexico/BajaSur Mexico/General
  NZ NZ-CHAT Navajo PRC Pacific/Johnston Pacific/Samoa Pacific/Yap Poland Portugal ROC ROK
  Singapore Turkey UCT US/Aleutian US/East-Indiana US/Indiana-Starke US/Michigan US/Samoa
  Universal W-SU Zulu`;

export function zoneNames(): string[] {
  const fixed = Array.from({ length: 27 }, (_, at) => `Etc/GMT${at < 14 ? "" : "+"}${at - 14}`);
  return [
    ...new Set([...Intl.supportedValuesOf("timeZone"), ...UNLISTED_ZONES.split(/\s+/), ...fixed]),
  ].sort();
}

export function zoneAbbreviations(): string[] {
  return [...ABBREVIATIONS.keys()].sort();
}

/** The latest offset of each abbreviation that a zone has had in a winter or a summer since 1970. */
const abbreviationsOf = memoize((name: string) => {
  const zone = findZone(name)!;
  const offsets = new Map<string, number>();
  for (let year = 1970; year <= 2030; year++) {
    for (const month of [1, 7]) {
      const instant = daysOf(year, month, 15) * DAY_SECONDS;
      offsets.set(zone.abbreviationAt(instant), zone.offsetAt(instant));
    }
  }
  return offsets;
});

/** What an abbreviation means in the session's zone, which version 18 asks first. */
function localMeaning(abbreviation: string, context: CallContext): TimeZone | undefined {
  if (context.version < 18 || !/^(?!UTC$)[A-Z]{3,5}$/.test(abbreviation)) return undefined;
  const latest = abbreviationsOf(context.setting("timezone")).get(abbreviation);
  if (latest === undefined) return undefined;

  const zone = sessionZone(context);
  return {
    ...fixedZone(latest, abbreviation),
    offsetAt: (at) => zone.abbreviationAt(at) === abbreviation ? zone.offsetAt(at) : latest,
  };
}

/** Finds a zone as input does, where an abbreviation comes first. */
export function findInputZone(name: string, context: CallContext): TimeZone | undefined {
  const upper = name.toUpperCase();
  const local = localMeaning(upper, context);
  if (local) return local;

  const meaning = ABBREVIATIONS.get(upper);
  if (meaning === undefined) return findZone(name);
  if (typeof meaning === "number") return fixedZone(meaning * 3600, upper);
  const zone = findZone(meaning);
  if (upper !== "MSK" || !zone) return zone;
  // Of these, only MSK is still in the database, where it never means summer time.
  return {
    ...zone,
    offsetAt: (at) => zone.offsetAt(at) - (zone.abbreviationAt(at) === "MSD" ? 3600 : 0),
  };
}

export function requireZone(name: string, context: CallContext): TimeZone {
  return findInputZone(name, context) ??
    raise(invalidParameter(`time zone "${name}" not recognized`));
}

export function sessionZone(context: CallContext): TimeZone {
  return findZone(context.setting("timezone"))!;
}

export function instantOf(timestamp: Timestamp): number {
  return Number(exact.divideFloor(timestamp, SECOND));
}

export function toLocal(timestamp: Timestamp, zone: TimeZone): Timestamp {
  return exact.add(timestamp, zone.offsetAt(instantOf(timestamp)) * SECOND);
}

/** A skipped local time takes the offset before the change, and a repeated one that after it. */
export function offsetOfLocal(local: Timestamp, zone: TimeZone): number {
  const seconds = instantOf(local);
  const after = zone.offsetAt(seconds + DAY_SECONDS);
  return zone.offsetAt(seconds - after) === after ? after : zone.offsetAt(seconds - DAY_SECONDS);
}

export function fromLocal(local: Timestamp, zone: TimeZone): Timestamp {
  return exact.subtract(local, offsetOfLocal(local, zone) * SECOND);
}

/** The start of the transaction. */
export function currentTimestamp(context: CallContext): number {
  return context.transactionMicros + UNIX_EPOCH;
}
