/** The functions behind the operators of extensions, other than comparisons. Each is its operator under a name. */
import type { Library } from "../library.ts";

type Operator = [left: string, symbol: string, right: string];

/** By extension, the functions. The name of an array type starts with an underscore. */
const OPERATORS: Record<string, Record<string, Operator>> = {
  intarray: {
    _int_contained: ["_int4", "<@", "_int4"],
    _int_contains: ["_int4", "@>", "_int4"],
    _int_inter: ["_int4", "&", "_int4"],
    _int_overlap: ["_int4", "&&", "_int4"],
    _int_union: ["_int4", "|", "_int4"],
    intarray_del_elem: ["_int4", "-", "int4"],
    intarray_push_array: ["_int4", "+", "_int4"],
    intarray_push_elem: ["_int4", "+", "int4"],
    intset_subtract: ["_int4", "-", "_int4"],
    intset_union_elem: ["_int4", "|", "int4"],
  },
  ltree: {
    _lt_q_regex: ["_ltree", "?", "_lquery"],
    _lt_q_rregex: ["_lquery", "?", "_ltree"],
    _ltq_extract_regex: ["_ltree", "?~", "lquery"],
    _ltq_regex: ["_ltree", "~", "lquery"],
    _ltq_rregex: ["lquery", "~", "_ltree"],
    _ltree_extract_isparent: ["_ltree", "?@>", "ltree"],
    _ltree_extract_risparent: ["_ltree", "?<@", "ltree"],
    _ltree_isparent: ["_ltree", "@>", "ltree"],
    _ltree_r_isparent: ["ltree", "<@", "_ltree"],
    _ltree_r_risparent: ["ltree", "@>", "_ltree"],
    _ltree_risparent: ["_ltree", "<@", "ltree"],
    _ltxtq_exec: ["_ltree", "@", "ltxtquery"],
    _ltxtq_extract_exec: ["_ltree", "?@", "ltxtquery"],
    _ltxtq_rexec: ["ltxtquery", "@", "_ltree"],
    lt_q_regex: ["ltree", "?", "_lquery"],
    lt_q_rregex: ["_lquery", "?", "ltree"],
    ltq_regex: ["ltree", "~", "lquery"],
    ltq_rregex: ["lquery", "~", "ltree"],
    ltree_risparent: ["ltree", "<@", "ltree"],
    ltxtq_exec: ["ltree", "@", "ltxtquery"],
    ltxtq_rexec: ["ltxtquery", "@", "ltree"],
  },
  pg_trgm: {
    strict_word_similarity_commutator_op: ["text", "%>>", "text"],
    strict_word_similarity_dist_commutator_op: ["text", "<->>>", "text"],
    strict_word_similarity_dist_op: ["text", "<<<->", "text"],
    strict_word_similarity_op: ["text", "<<%", "text"],
    word_similarity_commutator_op: ["text", "%>", "text"],
    word_similarity_dist_commutator_op: ["text", "<->>", "text"],
    word_similarity_dist_op: ["text", "<<->", "text"],
    word_similarity_op: ["text", "<%", "text"],
  },
};

export function defineOperatorFunctions({ registry }: Library): void {
  const define = (extension: string, name: string, [left, symbol, right]: Operator) =>
    registry.functions.add(name, () =>
      registry.operators.get(symbol)!
        .filter((operator) => operator.extension === extension)
        .filter(({ args }) => args[0]!.name === left && args[1]?.name === right)
        .map((operator) => ({ ...operator, name })));

  for (const [extension, operators] of Object.entries(OPERATORS)) {
    for (const [name, operator] of Object.entries(operators)) define(extension, name, operator);
  }
}
