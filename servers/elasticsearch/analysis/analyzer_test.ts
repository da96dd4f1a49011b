import { assert, assertEquals, assertGreater, assertRejects, assertThrows } from "@std/assert";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { drawSeeds } from "../../../_internal/testing/seeds.ts";
import { SearchError } from "../errors.ts";
import { type AnalysisChain, loadAnalysis } from "./analyzer.ts";
import type { AnalysisSettings } from "./settings.ts";

const analysis = await loadAnalysis();

async function terms(text: string, chain: AnalysisChain = {}): Promise<string> {
  return (await analysis.tokens(text, chain)).map(({ term }) => term).join("|");
}

/** Writes each token as `term@position`, with `+length` if it spans several. */
async function graph(
  text: string,
  ...filter: NonNullable<AnalysisChain["filter"]>
): Promise<string> {
  const tokens = await analysis.tokens(text, { tokenizer: "whitespace", filter });
  return tokens.map(({ term, position, length }) =>
    `${term}@${position}${length > 1 ? `+${length}` : ""}`
  ).join(" ");
}

Deno.test("the standard analyzer breaks words by Unicode's rules", async () => {
  const cases = {
    "The 2 QUICK Brown-Foxes, the dog's bone.": "the|2|quick|brown|foxes|the|dog's|bone",
    "3.14 1,000 a.b.c. a,b 1:2 a:b v1.x x_y __ _z": "3.14|1,000|a.b.c|a|b|1|2|a:b|v1|x|x_y|_z",
    "ada@example.com/path": "ada|example.com|path",
    "İSTANBUL ΟΔΟΣ cafe\u0301 soft\u00adware": "istanbul|οδοσ|cafe\u0301|soft\u00adware",
    '東京タワーへ 서울 ภาษาไทย צה"ל': '東|京|タワー|へ|서울|ภาษาไทย|צה"ל',
    "👩‍👩‍👧👍🏽🇩🇪🇫🇷 #️⃣ # a\ud800b": "👩‍👩‍👧|👍🏽|🇩🇪|🇫🇷|#️⃣|a|b",
    ["x".repeat(256)]: `${"x".repeat(255)}|x`,
  };
  for (const [text, expected] of Object.entries(cases)) {
    assertEquals(await terms(text), expected);
    const streamed: string[] = [];
    assertEquals(
      analysis.analyzer("standard").analyze(text, (term) => streamed.push(term)),
      streamed.length,
    );
    assertEquals(streamed.join("|"), expected);
  }
  assertEquals(
    (await analysis.tokens("a1 1.5 東 へ タワー 서울 ไทย 🍵")).map(({ type }) => type).join(""),
    "<ALPHANUM><NUM><IDEOGRAPHIC><HIRAGANA><KATAKANA><HANGUL><SOUTHEAST_ASIAN><EMOJI>",
  );
});

Deno.test("the built-in analyzers give Elasticsearch's terms", async () => {
  const cases = {
    simple: ["R2D2's home", "r|d|s|home"],
    stop: ["The end of it", "end"],
    whitespace: ["A-b\u00a0c d", "A-b\u00a0c|d"],
    keyword: ["A b\ud800", "A b\ufffd"],
    pattern: ["A_b-c's", "a_b|c|s"],
    fingerprint: ["Yes, Gödel said yes", "godel said yes"],
    cjk: ["東京都 ｶﾞｽ 京 the", "東京|京都|ガス|京"],
    english: ["The dog's analogies, generously", "dog|analog|gener"],
    snowball: ["generously", "generous"],
    french: ["L'avion et les chevaux", "avion|cheval"],
    german: ["Die Häuser und Haeuser", "haus|haus"],
    spanish: ["Las luces rojas", "luz|roj"],
    portuguese: ["Os corações", "coraca"],
    russian: ["Важные книги и", "важн|книг"],
    swedish: ["Klokheten och", "klok"],
  };
  for (const [analyzer, [text, expected]] of Object.entries(cases)) {
    assertEquals(await terms(text!, { analyzer }), expected);
  }
});

Deno.test("icu_normalizer gives the spellings of a letter one form", async () => {
  const text = "E\u0301 É ﬁ Straße so\u00adft";
  assertEquals(
    await terms(text, { tokenizer: "standard", filter: ["icu_normalizer"] }),
    "é|é|fi|strasse|soft",
  );
});

Deno.test("tokenizers take their parameters", async () => {
  const cases: [object, string, string][] = [
    [{ type: "ngram", min_gram: 2, max_gram: "3" }, "a🍵cd", "a🍵|a🍵c|🍵c|🍵cd|cd"],
    [{ type: "edge_ngram", max_gram: 3, token_chars: ["letter"] }, "2 Tea-x", "T|Te|Tea|x"],
    [{ type: "char_group", tokenize_on_chars: ["whitespace", "-", "\\n"] }, "a-b c.d", "a|b|c.d"],
    [{ type: "path_hierarchy" }, "/a/b/c", "/a|/a/b|/a/b/c"],
    [{ type: "path_hierarchy", delimiter: ".", reverse: true }, "a.b.c", "a.b.c|b.c|c"],
    [{ type: "pattern", pattern: '"(\\w+)"', group: 1 }, '"a", "b"', "a|b"],
    [{ type: "pattern", pattern: "(a+)+$" }, `${"a".repeat(50)}!`, `${"a".repeat(50)}!`],
    [
      { type: "uax_url_email" },
      "Ask a-b@c.org, see http://c.org/a?b.",
      "Ask|a-b@c.org|see|http://c.org/a?b",
    ],
  ];
  for (const [tokenizer, text, expected] of cases) {
    assertEquals(await terms(text, { tokenizer: { ...tokenizer } }), expected);
  }
});

Deno.test("filters give the positions that phrases need", async () => {
  const synonyms = ["ny, new york", "tv => television set"];
  const synonymGraph = { type: "synonym_graph", synonyms };
  assertEquals(await graph("to ny now", synonymGraph), "to@0 new@1 ny@1+2 york@2 now@3");
  assertEquals(
    await graph("new york tv on", synonymGraph),
    "ny@0+2 new@0 york@1 television@2 set@3 on@4",
  );
  assertEquals(
    await graph("new york is", { type: "synonym", synonyms }),
    "new@0 ny@0+2 york@1 is@2",
  );
  const three = { type: "synonym_graph", synonyms: ["a b, c d e"] };
  assertEquals(await graph("a b z", three), "c@0 a@0+3 d@1 e@2+2 b@3 z@4");
  assertEquals(await graph("a b z", three, "flatten_graph"), "c@0 a@0 d@1 b@1+2 e@2 z@3");
  assertEquals(
    await graph("war and peace", "stop", "shingle"),
    "war@0 war _@0+2 _ peace@1+2 peace@2",
  );
  assertEquals(
    await graph("a tea", { type: "edge_ngram", min_gram: 2, max_gram: 3 }),
    "te@1 tea@1",
  );
  assertEquals(
    await graph("Æsøp’s", { type: "asciifolding", preserve_original: true }),
    "AEsop's@0 Æsøp’s@0",
  );
  assertEquals(
    await graph("cats cat", "keyword_repeat", "porter_stem", "remove_duplicates"),
    "cats@0 cat@0 cat@1",
  );
  assertEquals(
    await graph("Wi-Fi's SD500", { type: "word_delimiter_graph", catenate_words: true }),
    "WiFi@0+2 Wi@0 Fi@1 SD@2 500@3",
  );
  assertEquals(
    (await loadAnalysis({}, ["english"])).analyzer("english").analyze("to be or not to", () => {}),
    5,
  );
});

Deno.test("offsets point into the original text, through several character filters", async () => {
  const text = "<p>Caf&eacute; <script>x</script>& <b>ß</b>-ph</p>";
  const char_filter = ["html_strip", { type: "mapping", mappings: ["& => and", "ph => f"] }];
  const tokens = await analysis.tokens(text, { char_filter, tokenizer: "standard" });
  assertEquals(tokens.map(({ term, start, end }) => [term, text.slice(start, end)]), [
    ["Café", "Caf&eacute;"],
    ["and", "&"],
    ["ß", "ß</b>"],
    ["f", "ph"],
  ]);
  assertEquals(
    (await analysis.tokens(["a b", "c"])).map(({ position, start }) => [position, start]).at(-1),
    [102, 4],
  );
});

async function checkRandomTexts(seed: number): Promise<void> {
  const pieces = [..."aZ9 _.'-&<>İΣß東カ́‍️🍵🇩ไ\ud800", "\udc00", "the ", "<b>", "&amp;"];
  const filters =
    "lowercase asciifolding reverse ngram shingle cjk_bigram word_delimiter_graph flatten_graph stop snowball";
  const random = randomIntegers(seed);
  const pick = <Item>(items: Item[]) => items[random(items.length)]!;
  let terms = 0;
  for (let round = 0; round < 500; round++) {
    const text = Array.from({ length: 12 }, () => pick(pieces)).join("");
    const chain = {
      char_filter: pick([[], [{ type: "mapping", mappings: ["a => ", "& => and"] }]]),
      tokenizer: { type: pick(["standard", "whitespace"]), max_token_length: pick([1, 3, 255]) },
      filter: [
        pick(filters.split(" ")),
        { type: "truncate", length: pick([1, 9]) },
        pick(filters.split(" ")),
      ],
    };
    let last = 0;
    for (const { term, position, start, end } of await analysis.tokens(text, chain)) {
      const isValid = term.isWellFormed() && position >= last && start >= 0 && start <= end &&
        end <= text.length;
      assert(isValid, `seed ${seed}: ${JSON.stringify([text, chain])}`);
      last = position;
      terms++;
    }
  }
  assertGreater(terms, 500);
}

Deno.test("any text gives well-formed terms at positions that never decrease (seeded)", async () => {
  for (const seed of drawSeeds(1)) await checkRandomTexts(seed);
});

Deno.test("a word or a tag of millions of characters overflows no stack", async () => {
  const long = "é🍵".repeat(3_000_000);
  assertEquals(await terms(long, { tokenizer: "edge_ngram" }), "é|é🍵");
  assertEquals(await terms(`<a ${long}>b`, { char_filter: ["html_strip"] }), "b");
});

Deno.test("loadAnalysis() builds the settings' analyzers and normalizers", async () => {
  const own = await loadAnalysis({
    filter: { same: { type: "synonym", synonyms: ["Cars => Automobiles"] } },
    analyzer: {
      default: {
        tokenizer: "standard",
        filter: ["lowercase", "asciifolding", "porter_stem", "same"],
      },
    },
    normalizer: { plain: { filter: ["trim", "uppercase"] } },
  });
  assertEquals((await own.tokens("CAR")).map(({ term }) => term), ["automobil"]);
  assertEquals(own.analyzer("default_search").normalize("Écoles*"), "ecoles*");
  assertEquals(own.normalizer("plain").normalize(" a b "), "A B");
  assertThrows(() => own.analyzer("german"), SearchError, '"german"');
  await own.load(["german"]);
  assertEquals(own.analyzer("german").normalize("Äpfel"), "apfel");
});

Deno.test("loadAnalysis() refuses what it would otherwise ignore", async () => {
  const cases: [unknown, string][] = [
    [{ analyser: {} }, 'Did you mean "analyzer"?'],
    [{ analyzer: { a: { type: "custom" } } }, '"tokenizer" is required'],
    [
      { analyzer: { a: { tokenizer: "standard", filter: ["lowercas"] } } },
      'Did you mean "lowercase"?',
    ],
    [{ analyzer: { a: { tokenizer: "constructor" } } }, "there is no tokenizer"],
    [{ filter: { unused: { type: "ngram", min_gram: 3 } } }, '"max_gram"'],
    [{ filter: { a: { type: "stop", stopwords_path: "a.txt" } } }, "Files are not read"],
    [{ filter: { a: { type: "stemmer", language: "greek" } } }, 'no stemmer "greek"'],
    [{ tokenizer: { a: { type: "pattern", pattern: "(?<=a)" } } }, "RE2's syntax"],
    [
      { char_filter: { a: { type: "pattern_replace", pattern: "a", replacement: "$1" } } },
      "no group",
    ],
    [{ normalizer: { a: { filter: ["stop"] } } }, "single characters"],
    [{
      analyzer: {
        a: { tokenizer: "letter", filter: ["stop", { type: "synonym", synonyms: ["the, a"] }] },
      },
    }, "lenient"],
  ];
  for (const [settings, message] of cases) {
    await assertRejects(() => loadAnalysis(settings as AnalysisSettings), SearchError, message);
  }
  await assertRejects(() => analysis.tokens("a ".repeat(10_001)), SearchError, "10000 tokens");
});
