import { assert, assertEquals } from "@std/assert";
import { join } from "@std/path";
import { serverContract } from "../../_internal/testing/server_contract.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { storeContract } from "../../_internal/testing/store_contract.ts";
import { systemClock } from "../../_internal/time.ts";
import { timestampOf } from "./_signing.ts";
import { FORMAT_VERSION } from "./_records.ts";
import { exchange, TestS3 } from "./_test_client.ts";
import { main } from "./cli.ts";
import { S3Server } from "./mod.ts";

function clientOf(
  url: string,
  options: { secretKey?: string | undefined; ca?: string | undefined },
) {
  return {
    async put(key: string, body: string) {
      await exchange(url, "PUT /box", options);
      assertEquals((await exchange(url, `PUT /box/${key}`, { ...options, body })).outcome, 200);
    },
    async get(key: string) {
      const { outcome, text } = await exchange(url, `GET /box/${key}`, options);
      assert(outcome === 200 || outcome === "NoSuchKey", text);
      return outcome === 200 ? text : undefined;
    },
    async [Symbol.asyncDispose]() {},
  };
}

const FORM = ['name="key"\r\n\r\nforged', 'name="file"; filename="a"\r\n\r\nyes']
  .map((part) => `--cut\r\nContent-Disposition: form-data; ${part}\r\n`).join("") + "--cut--\r\n";

serverContract<S3Server>({
  name: "S3Server",
  async start(options) {
    const server = await S3Server.start(options);
    // A forgery needs a bucket that exists.
    if (!options.tls && !options.signal) await exchange(server.url, "PUT /box");
    return server;
  },
  connect: (url, ca) => clientOf(url, { ca }),
  login: (url, secretKey) => clientOf(url, { secretKey }),
  smallLimits: { maxUploadBytes: 10_000 },
  provokeLog: ({ url }) => exchange(url, "PUT /box?notification"),
  forgery: { path: "/box", body: FORM, contentType: "multipart/form-data; boundary=cut" },
  startOnFolder: (dataDir) => S3Server.start({ port: 0, dataDir }),
  startMinute({ url }) {
    const timestamp = timestampOf(systemClock.now());
    const query = new URLSearchParams({
      "X-Amz-Algorithm": "AWS4-HMAC-SHA256",
      "X-Amz-Credential": `any/${timestamp.slice(0, 8)}/any/s3/aws4_request`,
      "X-Amz-Date": timestamp,
      "X-Amz-Expires": "60",
      "X-Amz-SignedHeaders": "host",
      "X-Amz-Signature": "unchecked",
    });
    return Promise.resolve(async () => (await exchange(url, `GET /box?${query}`)).status === 403);
  },
  async flood(url, stall) {
    await clientOf(url, {}).put("large", "x".repeat(2 ** 20));
    const connection = await Deno.connect({
      hostname: "127.0.0.1",
      port: Number(new URL(url).port),
    });
    stall();
    const requests = "GET /box/large HTTP/1.1\r\nHost: localhost\r\n\r\n".repeat(512);
    await connection.write(new TextEncoder().encode(requests));
    return { [Symbol.asyncDispose]: () => Promise.resolve(connection.close()) };
  },
  notApplicable: {
    "stale socket": "it has no Unix socket",
    "fake timers": "it has no timers",
    "digits": "it never parses an object",
    "failing callbacks": "it takes no callback but `log`",
  },
});

async function command(...words: string[]): Promise<boolean> {
  return await main(words, { print() {}, error() {}, signal: new AbortController().signal }) === 0;
}

/** Makes an object large enough for a file of its own. */
const PADDING = " ".repeat(70_000);

storeContract({
  name: "S3Server",
  fixtures: {
    folder: new URL("./testdata/folders/server/", import.meta.url),
    format: FORMAT_VERSION,
  },
  async open(folder, log) {
    const s3 = await TestS3.open({ log }, folder);
    const paddingOf = (key: string) => /^key\d*[05]$/.test(key) ? PADDING : "";
    return {
      async put(key, value) {
        assertEquals(await s3.outcome(`PUT /box/${key}`, value + paddingOf(key)), 200);
      },
      async get(key) {
        const { status, text } = await s3.send(`GET /box/${key}`);
        assert(status === 200 || status === 404, text);
        const padding = paddingOf(key);
        if (status === 404 || !text.endsWith(padding)) return undefined;
        return text.slice(0, text.length - padding.length);
      },
      isHealthy: async () => (await s3.anonymous("GET /minio/health/live")).status === 200,
      settle: () => s3.store.db.compactRange(),
      async readEverything() {
        assertEquals(await s3.outcome("GET /box?versions&max-keys=1000000"), 200);
        assertEquals(await s3.store.verify(), []);
      },
      [Symbol.asyncDispose]: () => s3.store.close(),
    };
  },
  advice: /s3 repair --data /,
  repair: async (folder) => assert(await command("repair", "--data", folder)),
  verify: (folder) => command("verify", "--data", folder),
  tear(folder) {
    const names = [...Deno.readDirSync(join(folder, "index"))].map(({ name }) => name);
    const path = join(
      folder,
      "index",
      names.filter((name) => name.endsWith(".log")).sort().at(-1)!,
    );
    Deno.writeFileSync(path, new Uint8Array(23).fill(1), { append: true });
    return { path, sizeBytes: 23 };
  },
  unchecked: /^blobs/,
  failsReads: /InternalError/,
  notApplicable: IS_SOAK
    ? {}
    : { "bounded reads": "only in a soak, as it mostly repeats kv's own" },
});
