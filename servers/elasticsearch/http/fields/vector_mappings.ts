/** The mappings of Elasticsearch's `dense_vector` and OpenSearch's `knn_vector`. */
import { MAX_DIMENSIONS } from "../../fields/vectors.ts";
import { defined } from "../../query_string/leaves.ts";
import type { Field } from "../../schema.ts";
import type { Reader } from "../_reader.ts";
import type { Settings } from "../_settings.ts";

type Space = NonNullable<Field["space"]>;

const MAX_DENSE_DIMENSIONS = 4_096;
const SIMILARITIES = {
  l2_norm: "l2",
  cosine: "cosine",
  dot_product: "dot_product",
  max_inner_product: "inner_product",
} as const;
const SPACE_TYPES = {
  l2: "l2",
  l1: "l1",
  linf: "linf",
  cosinesimil: "cosine",
  innerproduct: "inner_product",
} as const;

function readSpace(
  reader: Reader,
  name: string,
  spaces: Readonly<Record<string, Space>>,
): Space | undefined {
  const given = reader.choice(name, ...Object.keys(spaces));
  return given === undefined ? undefined : spaces[given];
}

export function readSpaceType(reader: Reader): Space | undefined {
  return readSpace(reader, "space_type", SPACE_TYPES);
}

function readDimensions(reader: Reader, name: string, most: number): number | undefined {
  const dimensions = reader.integer(name, 1);
  if (dimensions === undefined || dimensions <= most) return dimensions;
  throw reader.error(`[${name}] must be in the range [1, ${most}], not [${dimensions}]`);
}

/** A field without a `space` is only for scripts. */
export function readDenseVector(reader: Reader): Partial<Field> {
  const isIndexed = reader.boolean("index") ?? true;
  const space = readSpace(reader, "similarity", SIMILARITIES);
  // Every search is exact, so the graph and its quantization have no effect.
  const tuning = reader.object("index_options");
  if (!isIndexed && (space ?? tuning)) {
    throw reader.error("can have [similarity] and [index_options] only if it is indexed");
  }
  return defined({
    dimensions: readDimensions(reader, "dims", MAX_DENSE_DIMENSIONS),
    bytes: reader.choice("element_type", "float", "byte") === "byte" || undefined,
    space: isIndexed ? space ?? "cosine" : undefined,
  });
}

export function readKnnVector(reader: Reader, settings: Settings): Partial<Field> {
  const own = readSpaceType(reader);
  const ofMethod = reader.inner("method", (method) => {
    method.ignore("name", "engine", "parameters");
    return readSpaceType(method);
  });
  if (own && ofMethod && own !== ofMethod) {
    throw reader.error("has another [space_type] than its [method]");
  }
  reader.ignore("mode", "compression_level");

  const ofIndex = SPACE_TYPES[settings["knn.space_type"] as keyof typeof SPACE_TYPES];
  return defined({
    dimensions: readDimensions(reader, "dimension", MAX_DIMENSIONS) ?? reader.missing("dimension"),
    bytes: reader.choice("data_type", "float", "byte") === "byte" || undefined,
    space: own ?? ofMethod ?? ofIndex ?? "l2",
  });
}
