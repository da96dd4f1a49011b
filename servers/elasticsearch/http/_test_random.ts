/** Seeded documents and searches, and the comparison of two servers' responses to them. */
import { randomFractions } from "../../../_internal/testing/random.ts";
import type { Client } from "./_test_client.ts";

// deno-lint-ignore no-explicit-any
type Any = any;

const WORDS = ("the of and red green blue fox foxes dog dogs run runs running quick quack quirk " +
  "jump jumped over lazy river rivers stone store story night light right café naïve 42 x1").split(
    " ",
  );
const TAGS = ["alpha", "beta", "gamma", "delta", "Delta", "red fox", "épée", "a1", "a10", "a2"];
const START_MS = Date.UTC(2024, 0, 1), DAY_MS = 86_400_000, TOLERANCE = 1e-4;
const ZONES = [undefined, "Europe/Berlin", "-03:30", "America/New_York"];

export const MAPPINGS = {
  properties: {
    serial: { type: "integer" },
    title: { type: "text", fields: { raw: { type: "keyword" } } },
    body: { type: "text" },
    story: { type: "text", analyzer: "english" },
    tag: { type: "keyword" },
    count: { type: "long" },
    price: { type: "double" },
    when: { type: "date" },
    flag: { type: "boolean" },
    host: { type: "ip" },
    spot: { type: "geo_point" },
    span: { type: "integer_range" },
    rank: { type: "rank_feature" },
    moment: { type: "date_nanos" },
    typed: { type: "search_as_you_type" },
    label: { type: "alias", path: "tag" },
    cost: { type: "alias", path: "price" },
    prose: { type: "alias", path: "title" },
    parts: {
      type: "nested",
      properties: { name: { type: "keyword" }, size: { type: "long" }, note: { type: "text" } },
    },
  },
};

/** The same index in OpenSearch, with Elasticsearch's factor k1 + 1 and its scores for keywords. */
export const OPENSEARCH_INDEX = {
  mappings: JSON.parse(
    JSON.stringify(MAPPINGS).replaceAll('"keyword"', '"keyword","use_similarity":true'),
  ),
  // A single segment keeps the order of writing.
  settings: { "similarity.default.type": "LegacyBM25", refresh_interval: -1 },
};

export class Generator {
  readonly next: () => number;

  /** Without `expands`, it leaves out the queries whose terms depend on a shard's dictionary. */
  constructor(seed: number, readonly expands = true) {
    this.next = randomFractions(seed);
  }

  int(from: number, to: number): number {
    return from + Math.floor(this.next() * (to - from + 1));
  }

  pick<Item>(...items: Item[]): Item {
    return items[this.int(0, items.length - 1)]!;
  }

  maybe<Item>(item: Item, chance = 0.3): Item | undefined {
    return this.next() < chance ? item : undefined;
  }

  some<Item>(from: number, to: number, make: () => Item): Item[] {
    return Array.from({ length: this.int(from, to) }, make);
  }

  word = (): string => WORDS[Math.floor(this.next() ** 1.5 * WORDS.length)]!;
  words = (from: number, to: number): string => this.some(from, to, this.word).join(" ");
  tag = (): string => this.pick(...TAGS);
  count = (): number => this.int(-5, 40);
  price = (): number => this.int(0, 400) / 4;
  date = (): string => new Date(START_MS + this.int(0, 365 * 24) * DAY_MS / 24).toISOString();
  host = (): string =>
    this.pick(`10.0.${this.int(0, 2)}.${this.int(1, 12)}`, `::${this.int(1, 3)}`);
  spot = (): number[] => [this.next() * 20, 40 + this.next() * 15];
  moment = (): string => `2024-01-01T00:00:00.00${this.int(1_000_000, 3_000_000)}Z`;
  textField = (): string => this.pick("title", "body", "story");

  document(serial: number): object {
    const often = <Item>(item: Item) => this.maybe(item, 0.85);
    return {
      serial,
      title: often(this.words(1, 5)),
      body: often(this.pick<unknown>(this.words(3, 70), this.some(1, 3, () => this.words(1, 8)))),
      story: often(this.words(2, 25)),
      tag: this.some(0, 3, this.tag),
      count: often(this.pick<unknown>(this.count(), this.count(), this.some(1, 3, this.count))),
      price: often(this.price()),
      when: often(this.date()),
      flag: often(this.next() < 0.4),
      host: often(this.host()),
      spot: often(this.pick<unknown>(this.spot(), this.some(1, 2, this.spot))),
      span: often({
        gte: this.int(-5, 20),
        [this.pick("lt", "lte")]: this.maybe(this.int(21, 40), 0.8),
      }),
      rank: often(1 + this.price()),
      // OpenSearch never answers a search that sorts a missing `date_nanos` first.
      moment: this.moment(),
      typed: often(this.words(1, 6)),
      parts: this.some(
        0,
        3,
        () => ({ name: this.tag(), size: often(this.count()), note: this.words(1, 6) }),
      ),
    };
  }

  #range(make: () => unknown): object {
    return { [this.pick("gt", "gte")]: this.maybe(make(), 0.7), [this.pick("lt", "lte")]: make() };
  }

  #minimum(): unknown {
    return this.maybe(this.pick<unknown>(1, 2, -1, "50%", "-25%", "2<75%"));
  }

  #fields(): string[] {
    return ["title", "body", "story"].filter((_, at) => at === 0 || this.next() < 0.6)
      .map((name) => name + (this.maybe("^2.5") ?? ""));
  }

  #luceneText(depth: number): string {
    const atom = () =>
      this.pick<() => string>(
        this.word,
        this.word,
        () => `${this.textField()}:${this.word()}`,
        () => `"${this.words(2, 2)}"${this.maybe("~2") ?? ""}`,
        () => `${this.word().slice(0, 2)}*`,
        () => `${this.word()}^3`,
        () => `tag:${this.pick("alpha", "a?", "/.*ta/", '"red fox"', "*")}`,
        () => `count:${this.pick(">=20", "<3", "[5 TO 9}", "7", "{30 TO *]")}`,
        () => depth > 0 ? `(${this.#luceneText(depth - 1)})` : "_exists_:price",
      )();
    return this.some(1, 4, () => this.pick("", "", "", "+", "-", "NOT ") + atom())
      .reduce((text, part) => text + this.pick(" ", " ", " AND ", " OR ") + part);
  }

  #simpleText(): string {
    const atom = () =>
      this.pick(
        this.word(),
        this.word(),
        `"${this.words(2, 2)}"`,
        "qu*",
        `(${this.words(1, 2)})`,
        "(",
      );
    return this.some(1, 4, () => (this.maybe("-", 0.15) ?? "") + atom())
      .reduce((text, part) => text + this.pick(" ", " ", " + ", " | ") + part);
  }

  /** A script whose result is a number that is not negative. */
  #script(): object {
    const source = this.pick(
      "doc['price'].empty ? 1 : doc['price'].value * params.factor",
      "long sum = 0; for (def one : doc['count']) { sum += one * one } return sum / params.factor % 50",
      "doc['when'].size() == 0 ? 0 : doc['when'].value.monthValue + Math.sqrt(doc['serial'].value)",
      "doc['label'].stream().filter(tag -> tag.length() > params.factor).count()",
    );
    return { source, params: { factor: this.int(1, 3) } };
  }

  /** A query on a point, a range, an alias or another of the further types, or one with a script. */
  #special(): object {
    const [left, bottom] = this.spot() as [number, number];
    const relation = this.pick("intersects", "contains", "within");
    const typed = `${this.words(0, 2)} ${this.word().slice(0, 2)}`;
    const test = {
      source: "!doc['tag'].empty && doc['serial'].value % params.n == 0",
      params: { n: this.int(2, 5) },
    };
    return this.pick<object>(
      { geo_distance: { spot: this.spot(), distance: `${this.int(50, 700)}km` } },
      { geo_bounding_box: { spot: { left, bottom, right: left + 6, top: bottom + 4 } } },
      { range: { span: { gte: this.int(-8, 22), lte: this.int(22, 44), relation } } },
      { term: { span: this.count() } },
      { range: { moment: this.#range(this.moment) } },
      {
        rank_feature: {
          field: "rank",
          ...this.pick<object>({ saturation: { pivot: 20 } }, { log: { scaling_factor: 2 } }),
        },
      },
      {
        multi_match: {
          query: typed,
          type: "bool_prefix",
          fields: ["typed", "typed._2gram", "typed._3gram"],
        },
      },
      { match: { prose: this.words(1, 2) } },
      { terms: { label: this.some(1, 2, this.tag) } },
      { range: { cost: this.#range(this.price) } },
      { script: { script: test } },
      { script_score: { query: { match: { title: this.word() } }, script: this.#script() } },
    );
  }

  #leaf(): object {
    const boost = this.maybe(this.pick(0.5, 3), 0.2), operator = this.maybe("and");
    const field = this.textField(),
      on = (name: string, options: object) => ({ [name]: { ...options, boost } });
    const expanding: (() => object)[] = [
      () => ({
        fuzzy: on("body", {
          value: this.word() + (this.maybe("e") ?? ""),
          prefix_length: this.maybe(1),
        }),
      }),
      () => ({
        match: on(field, {
          query: this.words(1, 2),
          fuzziness: this.pick<unknown>("AUTO", 1),
          operator,
        }),
      }),
      () => ({
        match_phrase_prefix: on(field, { query: `${this.words(0, 2)} ${this.word().slice(0, 2)}` }),
      }),
    ];
    return this.pick<() => object>(
      () => ({
        match: on(field, {
          query: this.words(1, 4),
          operator,
          minimum_should_match: operator ? undefined : this.#minimum(),
        }),
      }),
      () => ({ match: { [field]: this.words(1, 3) } }),
      () => ({
        match_phrase: on(field, { query: this.words(1, 3), slop: this.maybe(this.int(1, 4), 0.5) }),
      }),
      () => ({
        match_bool_prefix: on(field, {
          query: `${this.words(0, 2)} ${this.word().slice(0, 2)}`,
          operator,
        }),
      }),
      () => ({
        multi_match: {
          query: this.words(1, 3),
          fields: this.#fields(),
          type: this.pick("best_fields", "most_fields", "cross_fields", "phrase"),
          tie_breaker: this.maybe(0.3),
          operator,
          boost,
        },
      }),
      () => ({
        query_string: {
          query: this.#luceneText(1),
          fields: this.#fields(),
          default_operator: operator,
        },
      }),
      () => ({
        simple_query_string: {
          query: this.#simpleText(),
          fields: this.#fields(),
          default_operator: operator,
        },
      }),
      () => ({ term: on("body", { value: this.word() }) }),
      () => ({ term: on("tag", { value: this.tag(), case_insensitive: this.maybe(true) }) }),
      () => ({
        term: this.pick<object>({ count: this.count() }, { host: "10.0.1.0/29" }, {
          when: this.date().slice(0, 10),
        }),
      }),
      () => ({ term: { flag: this.next() < 0.5 } }),
      () => ({
        terms: {
          ...this.pick<object>({ tag: this.some(1, 4, this.tag) }, {
            count: this.some(1, 5, this.count),
          }),
          boost,
        },
      }),
      () => ({ ids: { values: this.some(1, 9, () => `${this.int(0, 99)}`) } }),
      () => ({ prefix: on(this.pick("tag", "title"), { value: this.pick("a", "de", "r", "qu") }) }),
      () => ({
        wildcard: on(this.pick("tag", "body"), { value: this.pick("*ta", "?e*", "r*r?", "a?") }),
      }),
      () => ({
        regexp: on(this.pick("tag", "body"), {
          value: this.pick("[a-d].*a", "qu.[cr]k", "a<1-5>", "(do|fo).+s?"),
        }),
      }),
      () => ({ range: on("count", this.#range(() => this.count() + (this.maybe(0.5) ?? 0))) }),
      () => ({
        range: this.pick<object>({ price: this.#range(this.price) }, {
          host: this.#range(this.host),
        }, { tag: this.#range(this.tag) }),
      }),
      () => ({
        range: on("when", {
          ...this.#range(() =>
            this.pick(this.date(), this.date().slice(0, 10), `${this.date()}||-1M/w`)
          ),
          time_zone: this.pick(...ZONES),
        }),
      }),
      () => ({ exists: { field: this.pick("title", "tag", "price", "host", "nothing"), boost } }),
      () => this.#special(),
      () => this.#special(),
      () => this.#special(),
      ...this.expands ? expanding : [],
    )();
  }

  #scoreFunction(): object {
    const decay = this.pick<object>(
      { price: { origin: 50, scale: 30, offset: this.maybe(5) } },
      { when: { origin: "2024-06-01", scale: "90d", decay: this.maybe(0.3) } },
    );
    const modifier = this.pick("log1p", "sqrt", "none", "ln2p");
    const kind = this.pick<object>(
      { weight: 2 },
      { script_score: { script: this.#script() } },
      { exp: { spot: { origin: this.spot(), scale: "400km" } } },
      { field_value_factor: { field: "price", modifier, missing: 1, factor: this.maybe(1.5) } },
      { [this.pick("gauss", "exp", "linear")]: decay, weight: this.maybe(3) },
    );
    return { ...kind, filter: this.maybe({ term: { tag: this.tag() } }) };
  }

  query(depth = 2): object {
    if (depth === 0 || this.next() < 0.45) return this.#leaf();
    const inner = () => this.query(depth - 1), list = (most: number) => this.some(0, most, inner);
    const bool = () => ({
      bool: {
        must: list(1),
        should: list(3),
        filter: this.maybe(list(1)),
        must_not: this.maybe(list(1)),
        minimum_should_match: this.#minimum(),
        boost: this.maybe(2, 0.1),
      },
    });
    return this.pick<() => object>(
      bool,
      bool,
      bool,
      () => ({ dis_max: { queries: this.some(1, 3, inner), tie_breaker: this.maybe(0.4) } }),
      () => ({ constant_score: { filter: inner(), boost: this.maybe(1.5) } }),
      () => ({ boosting: { positive: inner(), negative: inner(), negative_boost: 0.25 } }),
      () => ({
        nested: {
          path: "parts",
          score_mode: this.pick("avg", "max", "min", "sum", "none"),
          query: this.pick<object>({ match: { "parts.note": this.words(1, 2) } }, {
            bool: {
              must: { term: { "parts.name": this.tag() } },
              filter: { range: { "parts.size": this.#range(this.count) } },
            },
          }),
        },
      }),
      () => ({
        function_score: {
          query: inner(),
          functions: this.some(1, 3, () => this.#scoreFunction()),
          score_mode: this.maybe(this.pick("sum", "avg", "first", "max", "min"), 0.6),
          boost_mode: this.maybe(this.pick("replace", "sum", "avg", "max", "min"), 0.6),
          max_boost: this.maybe(5),
        },
      }),
    )();
  }

  #metric(): object {
    const field = this.pick("count", "price"), any = this.pick("tag", "count", "host");
    return this.pick<object>(
      {
        [this.pick("min", "max", "avg", "sum", "stats", "extended_stats")]: {
          field,
          missing: this.maybe(3),
        },
      },
      { [this.pick("min", "max")]: { field: "when" } },
      {
        [this.pick("sum", "max")]: this.pick<object>({ script: this.#script() }, { field: "cost" }),
      },
      { geo_centroid: { field: "spot" } },
      { [this.pick("value_count", "cardinality")]: { field: any } },
    );
  }

  #composite(): object {
    const sources = [
      { tag: { terms: { field: "tag", order: this.pick("asc", "desc") } } },
      {
        month: { date_histogram: { field: "when", calendar_interval: "month", format: "yyyy-MM" } },
      },
    ];
    return {
      sources,
      size: this.int(1, 15),
      after: this.maybe({ tag: this.tag(), month: "2024-06" }),
    };
  }

  aggregation(depth = 2): object {
    if (depth === 0 || this.next() < 0.2) return this.#metric();
    const aggs = this.maybe({ inner: this.aggregation(depth - 1) }, 0.5),
      direction = this.pick("asc", "desc");
    const terms = {
      size: this.maybe(this.int(1, 12), 0.6),
      shard_size: 1_000,
      min_doc_count: this.maybe(2, 0.2),
    };
    const bounds = (make: () => unknown) =>
      this.some(1, 3, () => ({ from: this.maybe(make(), 0.7), to: this.maybe(make(), 0.7) }))
        .map(({ from, to }) => from! > to! ? { from: to, to: from } : { from, to });
    return this.pick<() => object>(
      () => ({
        terms: {
          field: this.pick("tag", "count", "price", "flag", "host", "when"),
          ...terms,
          order: this.maybe({ [this.pick("_key", "_count")]: direction }),
        },
        aggs,
      }),
      () => ({
        terms: {
          field: "tag",
          ...terms,
          ...this.pick<object>({ missing: "none" }, { include: "a.*" }, { exclude: ["beta"] }),
        },
        aggs,
      }),
      () => ({
        terms: { field: "tag", ...terms, order: { top: direction } },
        aggs: { top: { [this.pick("max", "sum", "avg")]: { field: "price", missing: 0 } } },
      }),
      () => ({
        histogram: {
          field: this.pick("count", "price"),
          interval: this.pick(7.5, 10, 25),
          offset: this.maybe(2),
          ...this.pick<object>({}, { min_doc_count: 2 }, {
            extended_bounds: { min: -20, max: 120 },
          }),
        },
        aggs,
      }),
      () => ({
        date_histogram: {
          field: "when",
          ...this.pick<object>({ calendar_interval: this.pick("week", "month", "1q", "year") }, {
            fixed_interval: "20d",
          }),
          time_zone: this.pick(...ZONES),
          offset: this.maybe("+6h", 0.15),
          format: this.maybe("yyyy/MM/dd HH"),
          min_doc_count: this.maybe(1),
        },
        aggs,
      }),
      () => ({
        histogram: { field: "price", interval: 20 },
        aggs: {
          sum: { sum: { field: "count" } },
          piped: {
            [this.pick("cumulative_sum", "derivative")]: {
              buckets_path: this.pick("sum", "_count"),
            },
          },
        },
      }),
      () => ({ range: { field: this.pick("count", "price"), ranges: bounds(this.count) }, aggs }),
      () => ({ date_range: { field: "when", ranges: bounds(this.date) }, aggs }),
      () => ({ geohash_grid: { field: "spot", precision: 2 }, aggs }),
      () => ({
        geo_distance: {
          field: "spot",
          origin: this.spot(),
          unit: "km",
          ranges: [{ to: 300 }, { from: 200 }],
        },
        aggs,
      }),
      () => ({
        terms: {
          ...this.pick<object>({ field: "label" }, { script: "doc['tag'].size() + ' tags'" }),
          ...terms,
        },
        aggs,
      }),
      () => ({ filter: this.query(0), aggs }),
      // Inside a bucket, OpenSearch sometimes fails to compute the bounds.
      ...depth === 2 ? [() => ({ geo_bounds: { field: "spot" } })] : [],
      ...depth === 2 ? [() => ({ composite: this.#composite(), aggs })] : [],
      () => ({
        filters: {
          filters: { b: this.query(0), a: this.query(0) },
          other_bucket: this.maybe(true),
        },
        aggs,
      }),
      () => ({ missing: { field: this.pick("tag", "price") }, aggs }),
      () => ({
        nested: { path: "parts" },
        aggs: {
          names: {
            terms: { field: "parts.name" },
            aggs: {
              size: { avg: { field: "parts.size" } },
              back: { reverse_nested: {}, aggs: { inner: this.#metric() } },
            },
          },
        },
      }),
    )();
  }

  search(): object {
    const key = () => {
      const order = this.pick("asc", "desc");
      if (this.next() < 0.1) return { _geo_distance: { spot: this.spot(), order, unit: "km" } };
      if (this.next() < 0.1) return { _script: { script: this.#script(), type: "number", order } };
      const field = this.pick(
        "count",
        "price",
        "tag",
        "when",
        "host",
        "title.raw",
        "cost",
        "moment",
      );
      // With `sum`, OpenSearch skips documents by their single values, and so loses the best ones.
      const mode = field === "count" ? this.maybe(this.pick("min", "max")) : undefined;
      return { [field]: { order, missing: this.maybe("_first"), mode } };
    };
    return {
      query: this.query(),
      post_filter: this.maybe(this.query(0), 0.05),
      from: this.maybe(this.int(1, 9), 0.1),
      size: this.pick(3, 10, 30),
      sort: this.maybe([...this.some(1, 2, key), "serial"], 0.25),
      aggs: this.maybe({ outer: this.aggregation() }, 0.5),
      track_total_hits: true,
      _source: false,
    };
  }
}

/** Returns the path of the first difference, with both values. Numbers may differ by their rounding. */
export function difference(ours: Any, theirs: Any, path = ""): string | undefined {
  if (typeof ours === "number" && typeof theirs === "number") {
    // Dates and other integers are exact.
    const slack = Number.isInteger(ours) && Number.isInteger(theirs) ? 0 : TOLERANCE;
    if (Math.abs(ours - theirs) <= slack * Math.max(1e-2, Math.abs(theirs))) return undefined;
  } else if (ours && theirs && typeof ours === "object" && typeof theirs === "object") {
    for (const name of new Set([...Object.keys(ours), ...Object.keys(theirs)])) {
      // OpenSearch gives some aggregations an empty `meta`.
      if (name === "meta") continue;
      const found = difference(ours[name], theirs[name], `${path}/${name}`);
      if (found) return found;
    }
    return undefined;
  } else if (ours === theirs) return undefined;
  return `${path}: ${JSON.stringify(ours)?.slice(0, 200)} instead of ${
    JSON.stringify(theirs)?.slice(0, 200)
  }`;
}

/**
 * Compares two responses. Rounding may order hits of about the same score either way, so a hit that
 * the other side has too must have the same score there, and any other must tie with an end of the page.
 */
function compare(ours: Any, theirs: Any): string | undefined {
  if (ours.error || theirs.error) return JSON.stringify({ ours: ours.error, theirs: theirs.error });
  const essence = ({ hits: { total, hits }, aggregations }: Any) => ({
    total,
    hits: hits.map(({ _id, _score, sort }: Any) => sort ? { _id, sort } : _score),
    aggregations,
  });
  const others = theirs.hits.hits, ends = [others[0], others.at(-1)];
  const misfit = ({ _id, _score }: Any) => {
    const same = others.filter((other: Any) => other._id === _id);
    return (same.length > 0 ? same : ends).every((other: Any) => difference(_score, other._score));
  };
  return difference(essence(ours), essence(theirs)) ??
    ours.hits.hits.filter(misfit).map(({ _id }: Any) => `the hit ${_id} is out of place`)[0];
}

export function makeDocuments(count: number): object[] {
  const generator = new Generator(-1);
  return Array.from({ length: count }, (_, serial) => generator.document(serial));
}

/** Sends the search of each seed to the index `random` of both, and describes the differences. */
export async function compareSearches(
  [ours, theirs]: [Client, Client],
  seeds: number[],
  expands = true,
): Promise<string[]> {
  const differences: string[] = [];
  for (let start = 0; start < seeds.length; start += 50) {
    const searches = seeds.slice(start, start + 50).map((seed) =>
      new Generator(seed, expands).search()
    );
    const lines = searches.flatMap((search) => [{}, search]);
    const [one, other] = await Promise.all(
      [ours, theirs].map((client) => client.ok("POST /random/_msearch", lines)),
    );
    for (const [at, search] of searches.entries()) {
      const found = compare(one.responses[at], other.responses[at]);
      if (found) differences.push(`seed ${seeds[start + at]}: ${found}\n${JSON.stringify(search)}`);
    }
  }
  return differences;
}
