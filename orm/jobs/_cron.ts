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
  ["@weekly", "0 0 * * 0"],
  ["@monthly", "0 0 1 * *"],
  ["@yearly", "0 0 1 1 *"],
  ["@annually", "0 0 1 1 *"],
]);

const RANGE = /^(?:\*|(?<from>\w+)(?:-(?<to>\w+))?)(?:\/(?<step>[1-9]\d*))?$/;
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
  /** If neither field of days starts with `*`, a day needs to match only one of them. */
  readonly #takesEitherDay: boolean;

  /** @throws {DatabaseError} With code `bad_query` if it is malformed, or would never fire. */
  constructor(expression: string, timeZone: string) {
    this.text = `${expression} ${timeZone}`;
    this.#zone = findTimeZone(timeZone) ?? this.#refuse("the time zone is unknown");

    const lower = expression.trim().toLowerCase();
    const words = (NICKNAMES.get(lower) ?? lower).split(/\s+/);
    if (words.length !== 5) this.#refuse('it needs five fields, as in "30 4 * * mon-fri"');
    this.#minutes = this.#read(words[0]!, MINUTE);
    this.#hours = this.#read(words[1]!, HOUR);
    this.#days = this.#read(words[2]!, DAY);
    this.#months = this.#read(words[3]!, MONTH);
    this.#weekdays = this.#read(words[4]!, WEEKDAY);
    if (this.#weekdays.has(7)) this.#weekdays.add(0);
    this.#takesEitherDay = !words[2]!.startsWith("*") && !words[4]!.startsWith("*");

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

  #hasDay(date: Date): boolean {
    if (!this.#months.has(date.getUTCMonth() + 1)) return false;
    const hasDate = this.#days.has(date.getUTCDate());
    const hasWeekday = this.#weekdays.has(date.getUTCDay());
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

  #read(word: string, field: Field): Set<number> {
    const values = new Set<number>();
    for (const part of word.split(",")) {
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
