/** The part of a Makefile that a call of `make` can reach. */

/** A rule with one plain target, and its recipe. Other rules always count as reached. */
const RULE = /^(?<target>\w[\w./-]*) *:(?![:=]).*(?:(?:\r?\n)+\t.*)*/gm;
const PHONY = /^\.PHONY\b.*/gm;
/** These bring in or compute names of targets that the text does not show. */
const HIDDEN_TARGETS = /^-?include (?!\.env\b)|\$[({](?:add|pat|subst|foreach|eval)|\w[-_]\$/m;

/** Returns a Makefile without the rules that neither the arguments nor the rest of it mention. */
export function withoutUnusedRules(makefile: string, args: readonly string[]): string {
  if (HIDDEN_TARGETS.test(makefile) || args.some((arg) => /[$`]/.test(arg))) return makefile;

  const rules = [...makefile.matchAll(RULE)];
  const hasGoal = rules.some(([, target]) => args.includes(target!));
  const parts = new Set([args.join(" "), makefile.replace(RULE, "").replace(PHONY, "")]);
  if (!hasGoal && rules.length > 0) parts.add(rules[0]![0]);

  for (const part of parts) {
    const words = new Set(part.match(/[\w./-]+/g));
    for (const [rule, target] of rules) if (words.has(target!)) parts.add(rule);
  }
  return [...parts].join("\n");
}
