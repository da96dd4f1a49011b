/** Draws permissions from a seed, and statements that meet them. */
import { randomIntegers } from "../../../../_internal/testing/random.ts";
import { GRAMMAR } from "./grammar.ts";

const INNERMOST_PART = /\{([^{}]*)\}/;
const AS_ACTOR = "SET SESSION AUTHORIZATION {actor};";

export const CASES_PER_SEED = 25;

export interface Scenario {
  /** The statements that set up the permissions. */
  setup: string[];
  /** A role and a statement each, whose effects are rolled back. */
  cases: string[];
}

export function generateScenario(seed: number): Scenario {
  const below = randomIntegers(seed);
  const choose = (_: string, part: string): string => {
    const forms = GRAMMAR[part] ?? part.split("|");
    return forms[below(forms.length)]!;
  };
  const expand = (form: string): string =>
    form.includes("{") ? expand(form.replace(INNERMOST_PART, choose)) : form;
  const times = (length: number, form: string) => Array.from({ length }, () => form);

  const policies = times(3 + below(9), "ON {table} {||||AS RESTRICTIVE} {policy}");
  const setup = [
    "SET app.org = '{1|1|2|}'; SET app.bypass = '{on|off}'",
    "{baseline}",
    ...times(below(8), "ALTER TABLE {table} ENABLE ROW LEVEL SECURITY"),
    ...policies.map((policy, index) => `CREATE POLICY p${index} ${policy}`),
    ...times(below(14), "{configuration}"),
    ...times(below(5), `{|${AS_ACTOR}|${AS_ACTOR}} {delegation}`),
  ];
  const cases = times(CASES_PER_SEED, `${AS_ACTOR} {statement}`);
  return { setup: setup.map(expand), cases: cases.map(expand) };
}
