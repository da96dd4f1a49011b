/** The product and the version that a server answers as, and the features in which they differ. */
import { findVersion, SEARCH_VERSIONS, versionNumber } from "../../common/versions.ts";
import { Failure } from "./_failure.ts";
import { isObject, type Json, own } from "./_reader.ts";

/** The first version of each product that has a feature. */
interface Since {
  readonly elasticsearch?: string;
  readonly opensearch?: string;
}

const FEATURES = {
  "path": {
    _pit: { elasticsearch: "7.10" },
    point_in_time: { opensearch: "2.4" },
    _terms_enum: { elasticsearch: "7.14" },
    _data_stream: { elasticsearch: "7.9", opensearch: "2" },
    _lifecycle: { elasticsearch: "8.11" },
    _ilm: { elasticsearch: "7" },
    _license: { elasticsearch: "7" },
    _xpack: { elasticsearch: "7" },
    _plugins: { opensearch: "2" },
  },
  "field type": {
    dense_vector: { elasticsearch: "7" },
    knn_vector: { opensearch: "2" },
    wildcard: { elasticsearch: "7.9", opensearch: "2.15" },
    match_only_text: { elasticsearch: "7.14", opensearch: "2.12" },
    unsigned_long: { elasticsearch: "7.10", opensearch: "2.8" },
  },
  "part of a mapping": {
    runtime: { elasticsearch: "7.11" },
    derived: { opensearch: "2.15" },
  },
  "group of settings": {
    knn: { opensearch: "2" },
    plugins: { opensearch: "2" },
    lifecycle: { elasticsearch: "7" },
  },
  "part of a search": {
    knn: { elasticsearch: "8.4" },
    runtime_mappings: { elasticsearch: "7.11" },
    derived: { opensearch: "2.15" },
  },
  "query": {
    combined_fields: { elasticsearch: "7.13", opensearch: "3.2" },
    pinned: { elasticsearch: "7.4" },
  },
  "key of a knn query": {
    query_vector: { elasticsearch: "8.4" },
    vector: { opensearch: "2" },
  },
  "aggregation": {
    top_metrics: { elasticsearch: "7.7" },
    multi_terms: { elasticsearch: "7.12", opensearch: "2.1" },
  },
} as const satisfies Record<string, Record<string, Since>>;

/** Without a version, a server has the features of both products, and reports this one. */
const USUAL_VERSION = "8.17.0";
const FIRST_ELASTICSEARCH = 7;
/** For each major version: its first Lucene, and the oldest versions whose nodes and whose indexes it takes. */
const LINEAGES: Readonly<Record<number, readonly [string, string, string]>> = {
  2: ["9.12.0", "7.10.0", "7.0.0"],
  3: ["10.1.0", "2.19.0", "2.0.0"],
  7: ["8.11.1", "6.8.0", "6.0.0-beta1"],
  8: ["9.12.0", "7.17.0", "7.0.0"],
  9: ["10.1.0", "8.18.0", "8.0.0"],
};
const COMPATIBLE = /compatible-with=(?<major>\d+)/;

export class Dialect {
  /** The full version, if the server was given one. */
  readonly version: string | undefined;
  /** The version that it reports. */
  readonly number: string;
  readonly major: number;
  readonly isOpenSearch: boolean;

  constructor(version?: string | number) {
    this.version = findVersion(SEARCH_VERSIONS, version);
    this.number = this.version ?? USUAL_VERSION;
    this.major = parseInt(this.number);
    this.isOpenSearch = this.major < FIRST_ELASTICSEARCH;
  }

  /** Whether paths, mappings and hits have a type, as in Elasticsearch 7. */
  get hasTypes(): boolean {
    return this.major === FIRST_ELASTICSEARCH;
  }

  /** Whether scores lack the constant factor of BM25, and keywords are not scored by their rarity. */
  get hasOpenSearch3Scores(): boolean {
    return this.isAtLeast({ opensearch: "3" });
  }

  /** The member that responses about a document have for its type, if any. */
  get type(): { _type?: "_doc" } {
    return this.hasTypes ? { _type: "_doc" } : {};
  }

  /** The `version` of `GET /`, without the facts of the build. */
  get lineage(): Json {
    const [lucene, wire, index] = LINEAGES[this.major]!;
    return {
      ...this.isOpenSearch ? { distribution: "opensearch" } : { build_flavor: "default" },
      number: this.number,
      lucene_version: lucene,
      minimum_wire_compatibility_version: wire,
      minimum_index_compatibility_version: index,
    };
  }

  /** Tells whether the server was given a version, and that is one of those or a later one. */
  isAtLeast({ elasticsearch, opensearch }: Since): boolean {
    const first = this.isOpenSearch ? opensearch : elasticsearch;
    if (this.version === undefined || first === undefined) return false;
    return versionNumber(this.version) >= versionNumber(first);
  }

  /** Refuses a feature that only the other product or a later version has. */
  require(kind: keyof typeof FEATURES, name: string): void {
    const since = own<Since>(FEATURES[kind], name);
    if (this.version === undefined || since === undefined || this.isAtLeast(since)) return;
    const product = this.isOpenSearch ? "OpenSearch" : "Elasticsearch";
    const isOfSearch = /search|query|aggregation/.test(kind);
    const type = isOfSearch ? "parsing_exception" : "illegal_argument_exception";
    throw new Failure(400, type, `unknown ${kind} [${name}]: ${product} ${this.version} lacks it`);
  }

  /** Refuses the parts of an index's definition that this version lacks. */
  requireDefinition(settings: Json, mappings: Json): void {
    if (this.version === undefined) return;
    for (const name of Object.keys(settings)) {
      this.require("group of settings", name.split(".")[0]!);
    }
    for (const name of Object.keys(mappings)) this.require("part of a mapping", name);

    const fields: Json[] = [mappings];
    for (const { type, properties, fields: variants } of fields) {
      this.require("field type", `${type}`);
      fields.push(
        ...[properties, variants].filter(isObject).flatMap(Object.values).filter(isObject),
      );
    }
  }

  /** Refuses the media types of a client that is made for another version. */
  checkMediaTypes(accept: string, contentType: string): void {
    if (this.version === undefined || this.hasTypes) return;
    if (this.isOpenSearch) {
      if (!contentType.includes("vnd.elasticsearch")) return;
      const reason = `Content-Type header [${contentType}] is not supported`;
      throw new Failure(406, "illegal_argument_exception", reason);
    }
    // Elasticsearch does not read a list of media types.
    if (accept.includes(",")) return;
    const major = Number(COMPATIBLE.exec(accept)?.groups?.major ?? this.major);
    if (major === this.major || major === this.major - 1) return;
    const reason = `Accept version must be either version ${this.major} or ${
      this.major - 1
    }, but found ${major}`;
    throw new Failure(400, "media_type_header_exception", reason);
  }

  /** The headers of a response in JSON. */
  headers(accept: string): Record<string, string> {
    if (this.isOpenSearch) return { "content-type": "application/json" };
    const major = COMPATIBLE.exec(accept)?.groups?.major;
    const shown = this.version === undefined ? this.major : major;
    return {
      "x-elastic-product": "Elasticsearch",
      "content-type": major === undefined || this.hasTypes
        ? "application/json"
        : `application/vnd.elasticsearch+json;compatible-with=${shown}`,
    };
  }
}
