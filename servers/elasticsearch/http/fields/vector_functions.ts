/** Vectors in scripts: the value of `doc['field']`, and the functions that compare one with a query's. */
import {
  chebyshevDistance,
  cosine,
  dotProduct,
  manhattanDistance,
  squaredDistance,
} from "../../fields/vectors.ts";
import type { HostFunctions } from "../../painless/script.ts";
import {
  asDouble,
  cannotCast,
  HostObject,
  ScriptError,
  type Value,
} from "../../painless/values.ts";

type Measure = (one: Float32Array, other: Float32Array) => number;

/** Those of Elasticsearch, and then those of OpenSearch. */
const MEASURES: Readonly<Record<string, Measure>> = {
  cosineSimilarity: cosine,
  dotProduct,
  l1norm: manhattanDistance,
  l2norm: (one, other) => Math.sqrt(squaredDistance(one, other)),
  innerProduct: dotProduct,
  l1Norm: manhattanDistance,
  l2Squared: squaredDistance,
  lInfNorm: chebyshevDistance,
};

export const VECTOR_FUNCTIONS: readonly string[] = Object.keys(MEASURES);

export class VectorValue extends HostObject {
  readonly className = "DenseVectorScriptDocValues";
  readonly #vector: Float32Array | undefined;

  constructor(vector: Float32Array | undefined) {
    super();
    this.#vector = vector;
  }

  get vector(): Float32Array {
    if (this.#vector) return this.#vector;
    throw new ScriptError("A document doesn't have a value for a vector field!");
  }

  call(method: string): Value | undefined {
    if (method === "size") return this.#vector ? 1n : 0n;
    if (method === "isEmpty") return this.#vector === undefined;
    if (method === "getVectorValue" || method === "getValue") return [...this.vector];
    if (method === "getMagnitude") return Math.sqrt(dotProduct(this.vector, this.vector));
  }
}

/** @param member Returns `doc[name]`. */
export function vectorFunctions(member: (name: string) => Value): HostFunctions {
  // The query's vector is a parameter, and so the same list for each document.
  let list: Value | undefined;
  let query = new Float32Array();
  const comparing = (measure: Measure) => (given: Value, field: Value): Value => {
    const own = typeof field === "string" ? member(field) : field;
    if (!(own instanceof VectorValue)) throw cannotCast(own, "DenseVector");
    if (!Array.isArray(given)) throw cannotCast(given, "List");
    if (given !== list) query = Float32Array.from(given, asDouble);
    list = given;
    if (query.length === own.vector.length) return measure(query, own.vector);
    throw new ScriptError(
      `The query vector has a different number of dimensions [${query.length}] than the document vectors [${own.vector.length}].`,
    );
  };
  return Object.fromEntries(VECTOR_FUNCTIONS.map((name) => [name, comparing(MEASURES[name]!)]));
}
