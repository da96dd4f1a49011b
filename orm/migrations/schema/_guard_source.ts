/** Writes the guards of a description as the options of models. */
import { guardsOf, type PrintedPolicy } from "./guards.ts";
import { FORCED, ROW_SECURITY } from "../../ddl/declared_guards.ts";
import { tokenPattern } from "../../sql_text/statements.ts";
import type { SchemaDescription } from "../../ddl/schema_description.ts";

/** The options of models by the names of the guards. */
const OPTIONS: Readonly<Record<string, string>> = {
  [ROW_SECURITY]: "rowSecurity",
  [FORCED]: "forceRowSecurity",
  security_invoker: "securityInvoker",
  security_barrier: "securityBarrier",
  check_option: "checkOption",
};

/** SQL as a template of `sql`. */
export function template(expression: string): string {
  // JavaScript reads a raw CR as a line feed, and Git or an editor may change the other line ends.
  const escaped = expression.replaceAll(/[\\`$]/g, "\\$&").replaceAll("\r", "\\r")
    .replaceAll("\n", "\\n");
  return `sql\`${escaped}\``;
}

/** The contents of a policy's `USING (…)` and `WITH CHECK (…)`, as options. */
function conditionOptions(conditions: string): string[] {
  const options: string[] = [];
  let [depth, start, name] = [0, 0, "using"];
  for (const { 0: token, index } of conditions.matchAll(tokenPattern("postgres"))) {
    if (depth === 0 && token === "CHECK") name = "withCheck";
    if (token === "(" && depth++ === 0) start = index + 1;
    if (token === ")" && --depth === 0) {
      options.push(`${name}: ${template(conditions.slice(start, index))}`);
    }
  }
  return options;
}

function policySource({ name, isRestrictive, command, roles, conditions }: PrintedPolicy): string {
  const options = [
    ...isRestrictive ? ['as: "restrictive"'] : [],
    ...command === "ALL" ? [] : [`for: "${command.toLowerCase()}"`],
    ...roles.join() === "public" ? [] : [`to: ${JSON.stringify(roles)}`],
    ...conditionOptions(conditions),
  ];
  return `policy(${JSON.stringify(name)}, { ${options.join(", ")} })`;
}

/** The options that declare the guards, by the keys of their tables and views. */
export function guardOptions(schema: SchemaDescription): Map<string, string[]> {
  const byRelation = Map.groupBy(guardsOf(schema).values(), ({ relation }) => relation);
  return new Map(Array.from(byRelation, ([relation, guards]) => {
    const options = guards.filter(({ name }) => Object.hasOwn(OPTIONS, name))
      .map(({ name, value }) => `${OPTIONS[name]}: ${value === "true" ? value : `"${value}"`}`);

    // A model cannot declare a policy without a condition, which has no effect.
    const policies = guards.flatMap(({ policy }) => policy?.conditions ? policySource(policy) : []);
    if (policies.length === 0) return [relation, options];

    const isOn = guards.some(({ name }) => name === ROW_SECURITY);
    const list = `policies: [${policies.join(", ")}]`;
    return [relation, [...isOn ? options : ["rowSecurity: false"], list]];
  }));
}
