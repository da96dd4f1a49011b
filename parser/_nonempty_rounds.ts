/**
 * Rewrites a repetition so that its optional rounds read at least one character. JavaScript rejects an
 * empty round and tries the next way (ECMA-262, RepeatMatcher), which an automaton cannot see.
 */
import { isNullable, type RegexpNode } from "./regexp/internal.ts";

/** The ways of a node that read something, before and after its first way that reads nothing. */
type Ways = readonly [before: RegexpNode[], after: RegexpNode[]];

function sequence(...parts: RegexpNode[]): RegexpNode {
  return { kind: "sequence", parts };
}

/** Returns nothing for a node that only matches the empty text. */
function nonEmpty(node: RegexpNode): RegexpNode | undefined {
  const parts = waysOf(node).flat();
  return parts.length === 0 ? undefined : { kind: "choice", parts };
}

function waysOf(node: RegexpNode): Ways {
  if (!isNullable(node)) return [[node], []];

  if (node.kind === "repeat") {
    // It comes from `repetition()`, so it has no required round.
    const way = sequence(node.body, { ...node, max: node.max - 1 });
    return node.max === 0 ? [[], []] : node.greedy === false ? [[], [way]] : [[way], []];
  }

  const { parts } = node as RegexpNode & { parts: readonly RegexpNode[] };
  if (node.kind === "choice") {
    const at = parts.findIndex(isNullable);
    const [before, after] = waysOf(parts[at]!);
    const later = parts.slice(at + 1).flatMap((part) => nonEmpty(part) ?? []);
    return [[...parts.slice(0, at), ...before], [...after, ...later]];
  }

  const ways = parts.map((part, at) =>
    waysOf(part).map((side) => side.map((way) => sequence(way, ...parts.slice(at + 1))))
  );
  return [ways.flatMap(([before]) => before!), ways.reverse().flatMap(([, after]) => after!)];
}

/** Returns the node of a repetition. */
export function repetition(
  body: RegexpNode,
  min: number,
  max: number,
  greedy: boolean,
): RegexpNode {
  if (!isNullable(body)) return { kind: "repeat", body, min, max, greedy };

  const required = new Array<RegexpNode>(min).fill(body);
  const round = nonEmpty(body);
  if (round === undefined) return sequence();
  return sequence(...required, { kind: "repeat", body: round, min: 0, max: max - min, greedy });
}
