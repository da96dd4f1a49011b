/** Steps declare the state of the session that they need, and the statements that set it follow from that. */
import type { Entry } from "./archive.ts";

export type Step =
  | { readonly kind: "comment"; readonly text: string }
  | { readonly kind: "sql"; readonly text: string; readonly entry?: Entry }
  | { readonly kind: "connect"; readonly database: string }
  | { readonly kind: "rows" | "large objects"; readonly entry: Entry };

/** The words between `SET` and the value, in the order in which a script has them. */
const SETTINGS = {
  role: "SESSION AUTHORIZATION",
  searchPath: "search_path =",
  tablespace: "default_tablespace =",
  accessMethod: "default_table_access_method =",
};

type Setting = keyof typeof SETTINGS;

/** Values in SQL. A setting that is missing may have any value. */
export type SessionState = { [Name in Setting]?: string | undefined };

export type PlannedStep = Step & {
  readonly state?: SessionState;
  /** A setting that the step's own statements may change. */
  readonly disturbs?: Setting | undefined;
};

/** Returns the steps with a `SET` wherever one needs a value that the session may not have. */
export function withSettings(plan: readonly PlannedStep[]): Step[] {
  const steps: Step[] = [];
  const known = new Map<Setting, string>();
  for (const { state = {}, disturbs, ...step } of plan) {
    for (const setting of Object.keys(SETTINGS) as Setting[]) {
      const value = state[setting];
      if (value === undefined || value === known.get(setting)) continue;
      steps.push({ kind: "sql", text: `SET ${SETTINGS[setting]} ${value};\n\n` });
      known.set(setting, value);
    }

    steps.push(step);
    if (step.kind === "connect") known.clear();
    if (disturbs !== undefined) known.delete(disturbs);
  }
  return steps;
}
