import { assertEquals, assertNotEquals } from "@std/assert";
import { codeOf, findFixedAddress } from "./_code_addresses.ts";

const URL = '"redis://localhost:6379"';

function find(path: string, text: string): string | undefined {
  return findFixedAddress(codeOf(path, text), 6_379, "redis", ["REDIS_URL", "REDIS_PORT"]);
}

/** The usual ways in which each language gives a variable a default. */
const FALLBACKS: readonly (readonly [path: string, text: string])[] = [
  ["a.py", `url = os.environ.get("REDIS_URL", ${URL})`],
  ["a.py", `connect(os.getenv(\n    "REDIS_URL",\n    ${URL},\n))`],
  ["a.py", `connect(os.getenv('REDIS_URL') or ${URL})`],
  ["a.py", `os.environ.setdefault("REDIS_URL", ${URL})`],
  ["a.py", `DEFAULT = ${URL}\nconnect(os.getenv("REDIS_URL", DEFAULT))`],
  ["a.py", `Redis(host="localhost", port=int(os.getenv("REDIS_PORT", 6379)))`],
  ["a.py", `url = os.getenv("REDIS_URL")\nif url:\n  use(url)\nelse:\n  Redis(port=6379)`],
  ["a.py", `if "REDIS_URL" in os.environ:\n  use(os.environ["REDIS_URL"])\nelse:\n  use(${URL})`],
  ["a.py", `class Settings(BaseSettings):\n    redis_url: str = ${URL}`],
  ["a.py", `CACHE = env.cache_url("REDIS_URL", default=${URL})`],
  ["a.py", `CACHE = config("REDIS_URL", default=${URL})`],
  ["a.ts", `connect(process.env.REDIS_URL ?? ${URL});`],
  ["a.ts", `connect(Bun.env["REDIS_URL"] ||\n  ${URL});`],
  ["a.go", `url := os.Getenv("REDIS_URL")\nif url == "" {\n\turl = ${URL}\n}`],
  ["a.go", `url := cmp.Or(os.Getenv("REDIS_URL"), ${URL})`],
  ["a.rs", `let url = env::var("REDIS_URL")\n    .unwrap_or_else(|_| ${URL}.into());`],
  ["a.rb", `Redis.new(url: ENV.fetch("REDIS_URL") { ${URL} })`],
  ["a.rb", `Redis.new(url: ENV["REDIS_URL"] || ${URL})`],
  ["a.php", `$url = getenv('REDIS_URL') ?: ${URL};`],
  ["a.java", `connect(System.getenv().getOrDefault("REDIS_URL", ${URL}));`],
  ["a.java", `connect(Optional.ofNullable(System.getenv("REDIS_URL")).orElse(${URL}));`],
  ["a.kt", `connect(System.getenv("REDIS_URL") ?: ${URL})`],
  ["a.cs", `Connect(Environment.GetEnvironmentVariable("REDIS_URL") ?? ${URL});`],
  ["a.exs", `url: System.get_env("REDIS_URL", ${URL})`],
  ["a.pl", `connect($ENV{REDIS_URL} // ${URL});`],
  ["a.properties", "spring.redis.url=${REDIS_URL:redis://localhost:6379}"],
  ["Makefile", "REDIS_URL ?= redis://localhost:6379"],
];

const MENTIONS: typeof FALLBACKS = [
  ["conf.py", '"""Start Redis on localhost:6379 before you build\nthe manual."""'],
  ["s.py", "TIMEOUT = 5  # see issue 6379, or localhost:6379"],
  ["geo.py", 'RADIUS_KM = 6379.1\nHOST = "localhost"'],
  ["lib.py", "DEFAULT_PORT = 6379"],
  ["url_test.py", 'parse("redis://cache.example:6379")'],
  ["a.go", `/* Dial ${URL}\n by hand. */\nx := 1 // or localhost:6379`],
  ["a.py", 'connect("redis://localhost:63790", "redis://localhost.example")'],
];

const FIXED: typeof FALLBACKS = [
  ["a.py", `REDIS_URL = ${URL}`],
  ["a.py", `url = os.environ["REDIS_URL"] if os.getenv("CI") else ${URL}`],
  ["a.py", `url = os.getenv("redis_url", ${URL})`],
  ["a.py", `url = os.getenv("TEST_REDIS_URL", ${URL})`],
  ["a.py", `os.environ["REDIS_URL"] = ${URL}`],
  ["a.py", `# Reads REDIS_URL.\nconnect(${URL})`],
  ["a.py", `cache = connect(os.environ["REDIS_URL"])\nqueue = connect(${URL})`],
  ["a.py", 'connect("redis://:secret@127.0.0.1/2")'],
  ["a.py", 'create_connection(("localhost", 6379))'],
  ["a.py", 'HOST = "127.0.0.1"\nPORT = 6379'],
  ["a.py", "Redis(port=6379)"],
  ["a.py", `print("#"); connect(${URL})`],
  ["a.ts", `connect(process.env.CI ? process.env.REDIS_URL : ${URL});`],
  ["a.ts", `class Cache {\n  #url = ${URL};\n}`],
  ["a.go", 'redis.NewClient(&redis.Options{Addr: ":6379"})'],
  ["Makefile", "reset:\n\trm -f */*\n\tkeydb-cli -p 6379 flushall"],
];

Deno.test("the fallback of a variable that the code reads is not a fixed address", () => {
  for (const [path, text] of FALLBACKS) assertEquals(find(path, text), undefined, text);
});

Deno.test("a fallback counts as fixed if the run does not set its variable", () => {
  for (const [path, text] of FALLBACKS) {
    const other = text.replace(/redis_(url|port)/gi, (name) => `OLD_${name}`);
    assertNotEquals(find(path, other), undefined, other);
  }
});

Deno.test("a comment, a bare number and another machine are not local addresses", () => {
  for (const [path, text] of MENTIONS) assertEquals(find(path, text), undefined, text);
});

Deno.test("a local address in code is found, even beside a variable's name", () => {
  for (const [path, text] of FIXED) assertNotEquals(find(path, text), undefined, text);
});
