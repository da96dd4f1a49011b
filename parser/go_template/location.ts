/** Go's `time.Location`. */
import { DAY_MS, findTimeZone, type TimeZone, UTC } from "../../_internal/time_zone.ts";
import { fail, Struct } from "./values.ts";

/** `Intl` has a zone's abbreviation only in a locale whose speakers use it. */
const LOCALES = ["en-US", "en-GB", "en-AU", "en-NZ", "en-IN", "en-ZA", "en-CA"];
/** The IANA database's abbreviations of large cities where those locales have none or another, for standard time and then for summer time. */
const ABBREVIATIONS: Readonly<Record<string, readonly string[]>> = {
  "America/Havana": ["CST", "CDT"],
  "America/Hermosillo": ["MST"],
  "America/Mazatlan": ["MST"],
  "Asia/Colombo": ["+0530"],
  "Asia/Dhaka": ["+06"],
  "Asia/Hong_Kong": ["HKT"],
  "Asia/Jakarta": ["WIB"],
  "Asia/Jerusalem": ["IST", "IDT"],
  "Asia/Karachi": ["PKT"],
  "Asia/Manila": ["PST"],
  "Asia/Seoul": ["KST"],
  "Asia/Shanghai": ["CST"],
  "Asia/Taipei": ["CST"],
  "Asia/Tokyo": ["JST"],
  "Atlantic/Canary": ["WET", "WEST"],
  "Europe/Dublin": ["GMT", "IST"],
  "Europe/Lisbon": ["WET", "WEST"],
  "Europe/Moscow": ["MSK"],
};
/** Those of the locales that the database has too. It writes the others as offsets. */
const OFFICIAL = /^(?:(?:[ACEHMNP]|AK|A[CEW]|NZ)[DS]T|[CEW]ES?T|[CEW]AT|[BI]ST|SAST|GMT)$/;
const HALF_YEAR_MS = 182 * DAY_MS;

/** Prints an offset as `+0530`, or with a separator as `+05:30`, in one to three parts. */
export function formatOffset(offsetMs: number, parts: number, separator = ""): string {
  const digits = new Date(Math.abs(offsetMs)).toISOString().slice(11, 19).split(":");
  return (offsetMs < 0 ? "-" : "+") + digits.slice(0, parts).join(separator);
}

export class Location extends Struct {
  constructor(readonly name: string, readonly zone: TimeZone) {
    super("*time.Location", { String: name }, () => name);
  }

  isSummerAt(timeMs: number): boolean {
    const offsetMs = this.zone.offsetAt(timeMs);
    return [-HALF_YEAR_MS, HALF_YEAR_MS].some((away) =>
      this.zone.offsetAt(timeMs + away) < offsetMs
    );
  }

  abbreviationAt(timeMs: number): string {
    if (this.zone === UTC) return "UTC";
    const known = ABBREVIATIONS[this.name];
    if (known) return known[Number(this.isSummerAt(timeMs))] ?? known[0]!;

    for (const locale of this.zone.isFixed ? [] : LOCALES) {
      const format = new Intl.DateTimeFormat(locale, {
        timeZone: this.name,
        timeZoneName: "short",
      });
      const name = format.formatToParts(timeMs).find(({ type }) => type === "timeZoneName")!.value;
      if (OFFICIAL.test(name)) return name;
    }
    return formatOffset(this.zone.offsetAt(timeMs), 2).replace(/00$/, "");
  }
}

export const UTC_LOCATION: Location = new Location("UTC", UTC);

/** The local time is UTC, as it is in the images of the programs that have these templates. */
export function loadLocation(name: string): Location {
  if (name === "" || name === "UTC" || name === "Local") return UTC_LOCATION;
  return new Location(name, findTimeZone(name) ?? fail(`unknown time zone ${name}`));
}
