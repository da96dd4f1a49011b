/** Decides whether a document matches a query (PostgreSQL 15, section 12.1.2). */
import type { QueryNode, Term, TsQuery } from "../types/tsquery.ts";
import type { Position, TsVector } from "../types/tsvector.ts";

/** The positions of a term; `undefined` if it occurs, but where is unknown. */
type Lookup = (term: Term) => readonly number[] | undefined;

/** The places where a part of a phrase matches. */
interface Places {
  /** The position of the last word of each match. */
  readonly ends: readonly number[];
  /** Whether it matches everywhere but at `ends`. */
  readonly isComplement: boolean;
  /** The distance from the first word to the last. */
  readonly width: number;
}

const NOWHERE: Places = { ends: [], isComplement: false, width: 0 };

/** A word of a document that terms of a query match. */
export interface Hit {
  readonly at: number;
  readonly terms: readonly Term[];
}

export function hasLexeme(term: Term, lexeme: string): boolean {
  return term.isPrefix ? lexeme.startsWith(term.lexeme) : lexeme === term.lexeme;
}

export function hasWeight({ weights }: Term, { weight }: Position): boolean {
  return weights === 0 || (weights >> weight & 1) === 1;
}

/** The positions of each lexeme that a term names, whatever their weights. */
export function occurrences(vector: TsVector, term: Term): (readonly Position[])[] {
  if (!term.isPrefix) return vector.has(term.lexeme) ? [vector.get(term.lexeme)!] : [];
  return [...vector].filter(([lexeme]) => hasLexeme(term, lexeme)).map(([, positions]) =>
    positions
  );
}

function placesOf(ends: readonly number[], isComplement: boolean, width: number): Places {
  return ends.length === 0 && !isComplement ? NOWHERE : { ends, isComplement, width };
}

function locate(node: QueryNode, lookup: Lookup): Places | undefined {
  if (node.kind === "term") {
    const ends = lookup(node);
    return ends && placesOf(ends, false, 0);
  }
  const [left, right] = node.operands.map((operand) => locate(operand, lookup));
  if (node.kind === "not") return left && placesOf(left.ends, !left.isComplement, left.width);
  if (node.kind !== "or" && (left === NOWHERE || right === NOWHERE)) return NOWHERE;
  if (!left || !right) return undefined;
  // The operands of AND and OR start at the same position.
  const offset = node.kind === "phrase" ? left.width + node.distance : 0;
  const width = Math.max(left.width, offset + right.width);
  const first = new Set(left.ends.map((end) => end + width - left.width));
  const second = new Set(right.ends.map((end) => end + width - offset - right.width));
  const holds = (inFirst: boolean, inSecond: boolean) => {
    const [a, b] = [inFirst !== left.isComplement, inSecond !== right.isComplement];
    return node.kind === "or" ? a || b : a && b;
  };
  const isComplement = holds(false, false);
  const ends = [...new Set([...first, ...second])]
    .filter((end) => holds(first.has(end), second.has(end)) !== isComplement);
  return placesOf(ends, isComplement, width);
}

function evaluate(node: QueryNode, lookup: Lookup): boolean {
  switch (node.kind) {
    case "term":
      return lookup(node)?.length !== 0;
    case "not":
      return !evaluate(node.operands[0]!, lookup);
    case "and":
      return node.operands.every((operand) => evaluate(operand, lookup));
    case "or":
      return node.operands.some((operand) => evaluate(operand, lookup));
    case "phrase":
      return (locate(node, lookup) ?? NOWHERE) !== NOWHERE;
  }
}

export function matchesVector(vector: TsVector, { root }: TsQuery): boolean {
  return root !== undefined && evaluate(root, (term) => {
    const lists = occurrences(vector, term);
    if (lists.some(({ length }) => length === 0)) return undefined;
    return lists.flat().filter((position) => hasWeight(term, position)).map(({ at }) => at);
  });
}

/** Walks over `hits` from index `from` to `to`, and returns the index at which those seen first match. */
export function findCover(
  root: QueryNode,
  hits: readonly Hit[],
  from: number,
  to: number,
): number | undefined {
  const seen = new Map<Term, number[]>();
  const step = to < from ? -1 : 1;
  for (let i = from; i !== to + step; i += step) {
    const { at, terms } = hits[i]!;
    for (const term of terms) {
      if (!seen.has(term)) seen.set(term, []);
      seen.get(term)!.push(at);
    }
    if (terms.length > 0 && evaluate(root, (term) => seen.get(term) ?? [])) return i;
  }
  return undefined;
}
