import type { PgModule } from "./types.ts";

/** The values of `pg.defaults` that leave a connection as it is. The adapter follows no others. */
const NEUTRAL_DEFAULTS: Readonly<Record<string, unknown>> = {
  host: "localhost",
  port: 5432,
  max: 10,
  idleTimeoutMillis: 30_000,
  keepalives: 1,
};
/** The defaults that the adapter follows, or that change no result. `pg` fills in `user` itself. */
const FOLLOWED_DEFAULTS = ["parseInputDatesAsUTC", "query_timeout", "rows", "user"];

/** The state that the parts of one adapter share. */
export class AdapterContext {
  readonly pg: PgModule | undefined;
  readonly #warned = new Set<string>();
  #hasCheckedDefaults = false;

  constructor(pg: PgModule | undefined) {
    this.pg = pg;
  }

  /** Says once that something does not behave as in `pg`. */
  warn(feature: string, advice: string): void {
    if (this.#warned.has(feature)) return;
    this.#warned.add(feature);
    console.warn(`asPgPool() does not support ${feature}: ${advice}`);
  }

  /** Warns, at the first use, of the values of `pg.defaults` that have no effect. */
  checkDefaults(): void {
    if (this.#hasCheckedDefaults) return;
    this.#hasCheckedDefaults = true;
    for (const [name, value] of Object.entries(this.pg?.defaults ?? {})) {
      if (!value || value === NEUTRAL_DEFAULTS[name] || FOLLOWED_DEFAULTS.includes(name)) continue;
      this.warn(`pg.defaults.${name}`, "use the options of the PostgresPool");
    }
  }
}
