/**
 * `ts_rewrite`: replaces parts of a query (PostgreSQL 15, section 12.4.2.1). The rules for matching
 * and ordering operands are PostgreSQL's, since results depend on them.
 */
import { Buffer } from "node:buffer";
import { compareText } from "../types/text.ts";
import {
  type Operation,
  operation,
  type QueryNode,
  type Term,
  type TsQuery,
} from "../types/tsquery.ts";

/** An operation with any number of operands, the last one first. */
interface Group extends Pick<Operation, "kind" | "distance"> {
  members: Part[];
}
type Part = Term | Group;

const KINDS = ["phrase", "or", "and", "not", "term"];
// floor-ignore: PostgreSQL's legacy CRC shifts the other way than zlib's
const CRC_POLYNOMIAL = 0xedb88320;

/** The variant of CRC-32 by which PostgreSQL orders lexemes. It decides the order of the result's terms. */
function checksum(lexeme: string): number {
  let sum = -1;
  for (const byte of Buffer.from(lexeme)) {
    let entry = sum >>> 24 ^ byte;
    for (let bit = 0; bit < 8; bit++) {
      entry = entry & 1 ? entry >>> 1 ^ CRC_POLYNOMIAL : entry >>> 1;
    }
    sum = entry ^ sum << 8;
  }
  return ~sum;
}

function compare(a: Part, b: Part): number {
  if (a.kind === "term" && b.kind === "term") {
    return checksum(b.lexeme) - checksum(a.lexeme) || compareText(a.lexeme, b.lexeme);
  }
  if (a.kind === "term" || b.kind === "term" || a.kind !== b.kind) {
    return KINDS.indexOf(a.kind) - KINDS.indexOf(b.kind);
  }
  return b.members.length - a.members.length ||
    a.members.reduce((order, member, i) => order || compare(member, b.members[i]!), 0) ||
    b.distance - a.distance;
}

function partOf(node: QueryNode): Part {
  if (node.kind === "term") return node;
  return { kind: node.kind, distance: node.distance, members: node.operands.map(partOf).reverse() };
}

/** Merges nested ANDs and ORs, and sorts their operands. */
function normalized(part: Part): Part {
  if (part.kind === "term") return part;
  const members = part.members.map(normalized);
  if (part.kind === "phrase" || part.kind === "not") return { ...part, members };
  const merged = members.flatMap((member) => member.kind === part.kind ? member.members : member);
  return { ...part, members: merged.sort(compare) };
}

function sorted(part: Part): Part {
  if (part.kind === "term") return part;
  const members = part.members.map(sorted);
  return { ...part, members: part.kind === "phrase" ? members : members.sort(compare) };
}

function nodeOf(part: Part): QueryNode {
  if (part.kind === "term") return part;
  const [first, second, ...rest] = part.members.map(nodeOf);
  if (!second) return operation(part.kind, [first!]);
  return [second, ...rest.reverse()].reduce(
    (right, left) => operation(part.kind, [left, right], part.distance),
    first!,
  );
}

/** The operands that are left without those of `target`, if it has only some of them. */
function remainder({ kind, members }: Group, target: Part): Part[] | undefined {
  if (target.kind !== kind || target.members.length >= members.length) return undefined;
  const left = [...members];
  for (const wanted of target.members) {
    const at = left.findIndex((member) => compare(member, wanted) === 0);
    if (at < 0) return undefined;
    left.splice(at, 1);
  }
  return left;
}

function replaced(part: Part, target: Part, substitute: Part | undefined): Part | undefined {
  if (compare(part, target) === 0) return substitute;
  if (part.kind === "term") return part;

  const left = remainder(part, target);
  const inserted = left && substitute && sorted(substitute);
  const members = (left?.concat(inserted ?? []).sort(compare) ?? part.members).flatMap((member) =>
    member === inserted ? member : replaced(member, target, substitute) ?? []
  );
  return members.length > (part.kind === "not" ? 0 : 1) ? { ...part, members } : members[0];
}

/** Applies the rules in turn. With `isTable`, the query is normalized after each, as for rules from a SELECT. */
export function rewriteQuery(
  query: TsQuery,
  rules: Iterable<readonly [target: TsQuery, substitute: TsQuery]>,
  isTable: boolean,
): TsQuery {
  let part = query.root && normalized(partOf(query.root));
  for (const [{ root: target }, { root: substitute }] of rules) {
    if (!target && !isTable) return query;
    if (!part || !target) continue;
    part = replaced(part, normalized(partOf(target)), substitute && partOf(substitute));
    if (isTable) part &&= normalized(part);
  }
  return { root: part && nodeOf(part) };
}
