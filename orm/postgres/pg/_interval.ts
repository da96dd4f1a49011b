import type { Interval } from "../../wire/values.ts";

/** An interval as `pg` gives it: with a property for each unit that is not zero. */
export class PgInterval {
  declare years?: number;
  declare months?: number;
  declare days?: number;
  declare hours?: number;
  declare minutes?: number;
  declare seconds?: number;
  declare milliseconds?: number;

  constructor({ months, days, microseconds }: Interval) {
    const units = {
      years: Math.trunc(months / 12),
      months: months % 12,
      days,
      hours: Number(microseconds / 3_600_000_000n),
      minutes: Number(microseconds / 60_000_000n % 60n),
      seconds: Number(microseconds / 1_000_000n % 60n),
      milliseconds: Number(microseconds % 1_000_000n) / 1_000,
    };
    Object.assign(
      this,
      Object.fromEntries(Object.entries(units).filter(([, count]) => count !== 0)),
    );
  }

  toISOString(): string {
    const { years = 0, months = 0, days = 0, hours = 0, minutes = 0 } = this;
    const seconds = Number(((this.seconds ?? 0) + (this.milliseconds ?? 0) / 1_000).toFixed(6));
    return `P${years}Y${months}M${days}DT${hours}H${minutes}M${seconds}S`;
  }

  toISO(): string {
    return this.toISOString();
  }

  toPostgres(): string {
    return this.toISOString();
  }
}
