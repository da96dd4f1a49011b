/** The schedules of crontab(5), in a time zone. */
import { DAY_MS, findTimeZone, type TimeZone, toInstant } from "../../_internal/time_zone.ts";
import { DatabaseError } from "../errors.ts";

interface Field {
  readonly label: string;
  readonly least: number;
  readonly most: number;
  /** The names of its values, from the least on. */
  readonly names?: readonly string[];
}

const MINUTE: Field = { label: "minute", least: 0, most: 59 };
const HOUR: Field = { label: "hour", least: 0, most: 23 };
const DAY: Field = { label: "day of the month", least: 1, most: 31 };
const MONTH: Field = {
  label: "month",
  least: 1,
  most: 12,
  names: ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"],
};
const WEEKDAY: Field = {
  label: "day of the week",
  least: 0,
  most: 7,
  names: ["sun", "mon", "tue", "wed", "thu", "fri", "sat"],
};

const NICKNAMES = new Map([
  ["@hourly", "0 * * * *"],
  ["@daily", "0 0 * * *"],
  ["@midnight", "0 0 * * *"],
  ["@weekly", "0 0 * * 0"],
  ["@monthly", "0 0 1 * *"],
  ["@yearly", "0 0 1 1 *"],
  ["@annually", "0 0 1 1 *"],
]);

const RANGE = /^(?:\*|(?<from>\w+)(?:-(?<to>\w+))?)(?:\/(?<step>[1-9]\d*))?$/;
/** `fri#2` is the second Friday of a month, and `5L` or `fri#L` the last. */
const NTH_WEEKDAY = /^(?<weekday>\d|[a-z]{3})(?:#(?<nth>[1-5l])|l)$/;
const MINUTE_MS = 60_000;
/** A 29 February falls on a given day of the week at least once in 40 years. */
const MAX_SEARCH_DAYS = 41 * 366;

function valueOf(word: string, { least, names = [] }: Field): number {
  if (/^\d+$/.test(word)) return Number(word);
  return names.includes(word) ? least + names.indexOf(word) : NaN;
}

/** A schedule, which tells the next of its times. */
export class Cron {
  /** The expression with its zone. It changes when the schedule does. */
  readonly text: string;
  readonly #zone: TimeZone;
  readonly #minutes: Set<number>;
  readonly #hours: Set<number>;
  readonly #days: Set<number>;
  readonly #months: Set<number>;
  readonly #weekdays: Set<number>;
  /** Whether the days of the month include `L`. */
  readonly #hasLastDay: boolean;
  /** Texts such as `5#2` and `5#l`. */
  readonly #nthWeekdays = new Set<string>();
  /** If neither field of days starts with `*`, a day needs to match only one of them. */
  readonly #takesEitherDay: boolean;

  /** Reads the `text` of a schedule. Returns `undefined` if this version cannot. */
  static parse(text: string): Cron | undefined {
    try {
      const zoneAt = text.lastIndexOf(" ");
      return new Cron(text.slice(0, zoneAt), text.slice(zoneAt + 1));
    } catch {
      return undefined;
    }
  }

  /** @throws {DatabaseError} With code `bad_query` if it is malformed, or would never fire. */
  constructor(expression: string, timeZone: string) {
    this.text = `${expression} ${timeZone}`;
    this.#zone = findTimeZone(timeZone) ?? this.#refuse("the time zone is unknown");

    const lower = expression.trim().toLowerCase();
    const words = (NICKNAMES.get(lower) ?? lower).split(/\s+/);
    if (words.length !== 5) this.#refuse('it needs five fields, as in "30 4 * * mon-fri"');
    const [days, weekdays] = [words[2]!, words[4]!]
      .map((word) => word === "?" ? ["*"] : word.split(",")) as [string[], string[]];

    this.#minutes = this.#read(words[0]!.split(","), MINUTE);
    this.#hours = this.#read(words[1]!.split(","), HOUR);
    this.#days = this.#read(days.filter((part) => part !== "l"), DAY);
    this.#hasLastDay = days.includes("l");
    this.#months = this.#read(words[3]!.split(","), MONTH);
    this.#weekdays = this.#read(weekdays.filter((part) => !NTH_WEEKDAY.test(part)), WEEKDAY);
    if (this.#weekdays.has(7)) this.#weekdays.add(0);
    for (const part of weekdays.filter((part) => NTH_WEEKDAY.test(part))) {
      const { weekday, nth = "l" } = NTH_WEEKDAY.exec(part)!.groups!;
      const [day] = this.#read([weekday!], WEEKDAY);
      this.#nthWeekdays.add(`${day! % 7}#${nth}`);
    }
    this.#takesEitherDay = !days[0]!.startsWith("*") && !weekdays[0]!.startsWith("*");

    if (this.next(0) === Infinity) this.#refuse("no month has that day");
  }

  /** Returns the first time of the schedule that is later than `afterMs`. */
  next(afterMs: number): number {
    // A change of the clocks can move a time into the day before or after its own.
    const firstDay = Math.floor((afterMs + this.#zone.offsetAt(afterMs)) / DAY_MS) - 1;
    let lastDay = firstDay + MAX_SEARCH_DAYS;
    let nextMs = Infinity;

    for (let day = firstDay; day <= lastDay; day++) {
      if (!this.#hasDay(new Date(day * DAY_MS))) continue;
      for (const timeMs of this.#timesOn(day * DAY_MS)) {
        if (timeMs > afterMs) nextMs = Math.min(nextMs, timeMs);
      }
      if (nextMs !== Infinity) lastDay = Math.min(lastDay, day + 1);
    }
    return nextMs;
  }

  /** Returns the last time of the schedule up to `nowMs`, given that `firstMs` is one. */
  latest(firstMs: number, nowMs: number): number {
    let latestMs = firstMs;
    // A bisection: no time lies between `endMs` and `nowMs`.
    for (let endMs = nowMs; endMs - latestMs >= MINUTE_MS;) {
      const middleMs = Math.floor((latestMs + endMs) / 2);
      const nextMs = this.next(middleMs);
      if (nextMs <= nowMs) latestMs = nextMs;
      else endMs = middleMs;
    }
    return latestMs;
  }

  #hasDay(date: Date): boolean {
    if (!this.#months.has(date.getUTCMonth() + 1)) return false;
    const [day, weekday] = [date.getUTCDate(), date.getUTCDay()];
    const endsWithin = (days: number) => new Date(+date + days * DAY_MS).getUTCDate() < day;

    const hasDate = this.#days.has(day) || this.#hasLastDay && endsWithin(1);
    const hasWeekday = this.#weekdays.has(weekday) ||
      this.#nthWeekdays.has(`${weekday}#${Math.ceil(day / 7)}`) ||
      this.#nthWeekdays.has(`${weekday}#l`) && endsWithin(7);
    return this.#takesEitherDay ? hasDate || hasWeekday : hasDate && hasWeekday;
  }

  *#timesOn(localDayMs: number): Generator<number> {
    for (const hour of this.#hours) {
      for (const minute of this.#minutes) {
        const localMs = localDayMs + (hour * 60 + minute) * MINUTE_MS;
        yield toInstant(localMs, this.#zone);
        // "Every ten minutes" must not pause in the hour that autumn repeats.
        if (this.#hours.size === 24) yield toInstant(localMs, this.#zone, Infinity);
      }
    }
  }

  #read(parts: string[], field: Field): Set<number> {
    const values = new Set<number>();
    for (const part of parts) {
      const problem = `"${part}" is not a valid ${field.label}`;
      const { from, to, step } = RANGE.exec(part)?.groups ?? this.#refuse(problem);
      const first = from === undefined ? field.least : valueOf(from, field);
      let last = from === undefined || step !== undefined ? field.most : first;
      if (to !== undefined) {
        last = to === "sun" && first > 0 && field === WEEKDAY ? 7 : valueOf(to, field);
      }
      if (!(field.least <= first && first <= last && last <= field.most)) this.#refuse(problem);

      for (let value = first; value <= last; value += Number(step ?? 1)) values.add(value);
    }
    return values;
  }

  #refuse(reason: string): never {
    throw new DatabaseError("bad_query", `Cannot use the schedule "${this.text}": ${reason}`);
  }
}
