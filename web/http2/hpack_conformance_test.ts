/**
 * The stories of http2jp/hpack-test-case: header lists of real browsing, as other encoders wrote
 * them, and as ours does.
 */
import "../../_internal/testing/whole_file_if_allowed.ts";
import { assert, assertEquals } from "@std/assert";
import { decodeHex, encodeHex } from "@std/encoding";
import { SUITES } from "../../_internal/testing/suites.ts";
import { type HeaderField, HpackDecoder, HpackEncoder } from "./hpack.ts";

interface Story {
  cases: { wire?: string; header_table_size?: number; headers: Record<string, string>[] }[];
}

function readStories(folder: string): Map<string, Story> {
  const stories = new Map<string, Story>();
  for (const { name } of Deno.readDirSync(`${SUITES}/hpack/${folder}`)) {
    const text = Deno.readTextFileSync(`${SUITES}/hpack/${folder}/${name}`);
    stories.set(name, JSON.parse(text) as Story);
  }
  return stories;
}

function fieldsOf(headers: Record<string, string>[]): HeaderField[] {
  return headers.map((header) => Object.entries(header)[0]!);
}

let hasSuite = true;
try {
  Deno.statSync(`${SUITES}/hpack`);
} catch {
  hasSuite = false;
}
const missing = hasSuite ? "" : " (ignored: no hpack in GROUNDWORK_SUITES)";

for (const folder of ["go-hpack", "nghttp2-16384-4096"]) {
  Deno.test({
    name: `hpack: every story of ${folder} is decoded${missing}`,
    ignore: !hasSuite,
    fn() {
      const stories = readStories(folder);
      assert(stories.size >= 30, `only ${stories.size} stories`);
      for (const [name, { cases }] of stories) {
        const decoder = new HpackDecoder({ maxTableBytes: 16_384 });
        cases.forEach(({ wire, headers }, index) => {
          assertEquals(decoder.decode(decodeHex(wire!)), fieldsOf(headers), `${name} ${index}`);
        });
      }
    },
  });
}

Deno.test({
  name: `hpack: raw-data is encoded within 2 % of nghttp2's bytes${missing}`,
  ignore: !hasSuite,
  fn() {
    const peer = readStories("nghttp2-16384-4096");
    let ownBytes = 0;
    let peerBytes = 0;
    for (const [name, { cases }] of readStories("raw-data")) {
      const peerCases = peer.get(name)?.cases;
      // nghttp2's folder stops at story 30.
      if (peerCases === undefined) continue;
      const encoder = new HpackEncoder();
      const decoder = new HpackDecoder();
      cases.forEach(({ headers }, index) => {
        const fields = fieldsOf(headers);
        const block = encoder.encode(fields);
        assertEquals(decoder.decode(block), fields, `${name} ${index}`);
        ownBytes += block.length;
        peerBytes += peerCases[index]!.wire!.length / 2;
      });
    }
    assert(peerBytes > 0);
    assert(ownBytes <= peerBytes * 1.02, `${ownBytes} bytes, nghttp2 needs ${peerBytes}`);
  },
});

/** Decodes lines of `story block fields` with python3-hpack, and says how many it read. */
const PYTHON = `
import json, sys
from hpack import Decoder
story = decoder = None
count = 0
for line in sys.stdin:
    name, block, fields = json.loads(line)
    if name != story:
        story, decoder = name, Decoder()
    found = [[n.decode("latin1"), v.decode("latin1")] for n, v in decoder.decode(bytes.fromhex(block), raw=True)]
    assert found == fields, (name, found, fields)
    count += 1
print(count)
`;

async function runPython(input: string): Promise<string | undefined> {
  try {
    const child = new Deno.Command("/usr/bin/python3", {
      args: ["-c", PYTHON],
      stdin: "piped",
      stdout: "piped",
      stderr: "piped",
    }).spawn();
    const writer = child.stdin.getWriter();
    writer.write(new TextEncoder().encode(input)).catch(() => {});
    writer.close().catch(() => {});
    const { success, stdout, stderr } = await child.output();
    const text = new TextDecoder().decode(success ? stdout : stderr);
    if (!success && text.includes("ModuleNotFoundError")) return undefined;
    return text.trim();
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return undefined;
    throw error;
  }
}

const hasPython = await runPython("") === "0";

Deno.test({
  name: "hpack: python3-hpack decodes raw-data as encoded here" + missing +
    (hasPython ? "" : " (ignored: python3-hpack is not installed)"),
  ignore: !hasSuite || !hasPython,
  async fn() {
    let input = "";
    let blocks = 0;
    for (const [name, { cases }] of readStories("raw-data")) {
      const encoder = new HpackEncoder();
      for (const { headers } of cases) {
        const fields = fieldsOf(headers);
        input += JSON.stringify([name, encodeHex(encoder.encode(fields)), fields]) + "\n";
        blocks++;
      }
    }
    assertEquals(await runPython(input), String(blocks));
  },
});
