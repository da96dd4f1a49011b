/** Lets `deno task bench --summary` run one row of a benchmark. Importing this also filters `Deno.bench()`. */
import { setting } from "../_internal/testing/settings.ts";

const ONLY = setting("GROUNDWORK_BENCH_ONLY");

/** Tells whether the rows of a group are to be measured. */
export function isWanted(group: string): boolean {
  return ONLY === undefined || group === ONLY;
}

/** Whether everything is to be measured, also the figures that are not rows. */
export const IS_WHOLE: boolean = ONLY === undefined;

const { bench } = Deno;
Object.assign(Deno, {
  bench(...args: object[]) {
    const { group = "" } = Object.assign({}, ...args) as { group?: string };
    if (isWanted(group)) Reflect.apply(bench, Deno, args);
  },
});
