/** The queries that follow a `join` field from children to their parents, and back. */
import { getOrInsert } from "../../../../_internal/get_or_insert.ts";
import type { FieldInfo } from "../../_field_info.ts";
import { requireRoom } from "../../_room.ts";
import { PARENT } from "../../fields/encodings.ts";
import type { Query } from "../../query.ts";
import { ID_FIELD, type PerDocument } from "../../query/context.ts";
import {
  checked,
  customQuery,
  eachMatch,
  type PlanScope,
  rescored,
  valuesIn,
} from "../../query/extensions.ts";
import type { Plan } from "../../query/scorer.ts";
import { Failure, unsupported } from "../_failure.ts";
import type { QueryContext } from "../_query_context.ts";
import { own, type Reader } from "../_reader.ts";
import { valuesAt } from "../_source.ts";

/** A guess at the heap that a parent's id and scores take. */
const PARENT_BYTES = 200;

interface Scores {
  count: number;
  sum: number;
  min: number;
  max: number;
}

/** Finds the field in which `pick` finds the names on the other side of a relation. */
function relationOf(
  reader: Reader,
  { mapping, isSpread }: QueryContext,
  pick: (relations: Record<string, string[]>) => string[] | undefined,
): { field: FieldInfo; names: string[] } | undefined {
  const mayLack = reader.boolean("ignore_unmapped");
  // The id alone decides where a document goes, so a child is not kept with its parent.
  if (isSpread && reader.owner !== "parent_id") {
    throw unsupported(`[${reader.owner}] on several servers`);
  }
  const field = mapping.matching("*").find(({ definition }) => definition.relations);
  const names = field && pick(field.definition.relations!);
  if (names?.length) return { field: field!, names };
  if (mayLack) return undefined;
  throw new Failure(
    400,
    "query_shard_exception",
    `[${reader.owner}] no join field has such a relation`,
  );
}

function parentsOf(child: string): (relations: Record<string, string[]>) => string[] {
  return (relations) => Object.keys(relations).filter((name) => relations[name]!.includes(child));
}

/** Matches the documents of `to` whose field `toKey` has a value that a match of `from` has in `fromKey`. */
function joinPlan(
  scope: PlanScope,
  [from, to]: Plan[],
  [fromKey, toKey]: string[],
  scoreOf: (scores: Scores) => number | undefined,
): Plan {
  const { context, boost } = scope;
  const found = new Map<unknown, Scores>();
  eachMatch(context, from!, ({ segment }) => {
    const read = valuesIn(segment, context.field(fromKey!)!);
    return (doc, scorer) => {
      const score = scorer.score();
      requireRoom(PARENT_BYTES);
      const scores = getOrInsert(
        found,
        read(doc)[0],
        () => ({ count: 0, sum: 0, min: score, max: score }),
      );
      scores.count++;
      scores.sum += score;
      scores.min = Math.min(scores.min, score);
      scores.max = Math.max(scores.max, score);
    };
  });
  const judging =
    <Result>(judge: (score: number | undefined) => Result): PerDocument<Result> => (_, segment) => {
      const read = valuesIn(segment, context.field(toKey!)!);
      return (doc) => {
        const scores = found.get(read(doc)[0]);
        return judge(scores && scoreOf(scores));
      };
    };
  const matches = checked(scope, to!, judging((score) => score !== undefined));
  return rescored(scope, matches, judging((score) => boost * score!), "joined from:");
}

function ofTypes({ name }: FieldInfo, values: string[], must: Query[] = []): Query {
  return { type: "bool", must, filter: [{ type: "terms", field: name, values }] };
}

function having(field: string, values: string[]): Query {
  return { type: "terms", field, values, boost: 0 };
}

export function readHasChild(reader: Reader, context: QueryContext, query: Query): Query {
  const child = reader.string("type") ?? reader.missing("type");
  const mode = reader.choice("score_mode", "none", "avg", "sum", "min", "max") ?? "none";
  const least = reader.integer("min_children") ?? 1;
  const most = reader.integer("max_children") ?? Infinity;
  const options = reader.object("inner_hits");
  const { field, names } = relationOf(reader, context, parentsOf(child)) ?? {};
  if (field === undefined) return { type: "none" };
  const relativesOf = (id: string) =>
    ofTypes(field, [child], [query, having(field.name + PARENT, [id])]);
  if (options) context.innerHits.push({ name: child, options, relativesOf });
  const scoreOf = (scores: Scores): number | undefined => {
    if (scores.count < least || scores.count > most) return undefined;
    return mode === "none" ? 1 : mode === "avg" ? scores.sum / scores.count : scores[mode];
  };
  return customQuery(
    [ofTypes(field, [child], [query]), ofTypes(field, names!)],
    (scope, plans) => joinPlan(scope, plans, [field.name + PARENT, ID_FIELD.name], scoreOf),
  );
}

export function readHasParent(reader: Reader, context: QueryContext, query: Query): Query {
  const parent = reader.string("parent_type") ?? reader.missing("parent_type");
  const isScored = reader.boolean("score");
  const options = reader.object("inner_hits");
  const { field, names } = relationOf(reader, context, (relations) => own(relations, parent)) ?? {};
  if (field === undefined) return { type: "none" };
  const relativesOf = (_: string, document: unknown) => {
    const ids = valuesAt(document, `${field.sourcePath}.parent`).map(String);
    return ofTypes(field, [parent], [query, having(ID_FIELD.name, ids)]);
  };
  if (options) context.innerHits.push({ name: parent, options, relativesOf });
  return customQuery(
    [ofTypes(field, [parent], [query]), ofTypes(field, names!)],
    (scope, plans) =>
      joinPlan(scope, plans, [ID_FIELD.name, field.name + PARENT], ({ max }) => isScored ? max : 1),
  );
}

export function readParentId(reader: Reader, context: QueryContext): Query {
  const child = reader.string("type") ?? reader.missing("type");
  const value = reader.string("id") ?? reader.missing("id");
  const { field } = relationOf(reader, context, parentsOf(child)) ?? {};
  if (field === undefined) return { type: "none" };
  return ofTypes(field, [child], [{ type: "terms", field: field.name + PARENT, values: [value] }]);
}
