// Needs Deno: it runs the clone's tasks.
/** Each example starts without JSR, by the command in its header. The board has its own check. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { join } from "@std/path";
import { gzipSync } from "node:zlib";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { type Environment, run } from "../_programs.ts";
import { DENO_APP_FOLDER, listFiles, ROOT } from "../_project.ts";

/** The command of a header, without placeholders such as `FOLDER` and `[PORT]`, or `--help`. */
const USAGE = /Usage: `deno (?<command>task(?: [a-z][\w./-]*)+)/;
const PORT = /(?<=(?:127\.0\.0\.1| on ):)\d+(?=\D)/;
const PASSWORD = /(?<=password )\w+/;
const PICTURE_BYTES = 28 * 28;

/** A test's own folder, and variables under which JSR has no packages. */
interface Place {
  folder: string;
  env: Environment;
}

interface Server extends AsyncDisposable {
  address: string;
  /** The password that it has made up for `ada`, if any. */
  password: string | undefined;
}

function readCommand(file: string): string[] {
  const command = USAGE.exec(Deno.readTextFileSync(join(ROOT, file)))?.groups?.["command"];
  assert(command !== undefined, `${file} names no command`);
  return command.split(" ");
}

/** Runs an example to its end, and returns what it has printed. */
function finish(file: string, args: string[], { env }: Place): Promise<string> {
  return run(ROOT, [Deno.execPath(), ...readCommand(file), ...args], env);
}

/** Starts an example, and waits until it prints its address. */
async function start(file: string, args: string[], { env }: Place): Promise<Server> {
  const child = new Deno.Command(Deno.execPath(), {
    args: [...readCommand(file), ...args],
    cwd: ROOT,
    env,
    stdin: "null",
    stdout: "piped",
    stderr: "piped",
  }).spawn();

  const started = Promise.withResolvers<string>();
  const errors = new Response(child.stderr).text();
  const drained = (async () => {
    let printed = "";
    for await (const text of child.stdout.pipeThrough(new TextDecoderStream())) {
      printed += text;
      if (PORT.test(printed) && printed.endsWith("\n")) started.resolve(printed);
    }
    started.reject(new Error(`${file} has ended:\n${printed}${await errors}`));
  })();

  const greeting = await started.promise;
  return {
    address: `127.0.0.1:${PORT.exec(greeting)![0]}`,
    password: PASSWORD.exec(greeting)?.[0],
    async [Symbol.asyncDispose](): Promise<void> {
      await child[Symbol.asyncDispose]();
      await drained;
    },
  };
}

async function readPage({ address, password }: Server, path: string): Promise<string> {
  const headers = password ? { authorization: `Basic ${btoa(`ada:${password}`)}` } : {};
  return await (await fetch(`http://${address}${path}`, { headers })).text();
}

/** Writes two black pictures of class 0 in the format of Fashion-MNIST. */
function writePictures(folder: string, part: string): void {
  const write = (name: string, sizeBytes: number) =>
    Deno.writeFileSync(join(folder, `${part}-${name}.gz`), gzipSync(new Uint8Array(sizeBytes)));
  write("labels-idx1-ubyte", 8 + 2);
  write("images-idx3-ubyte", 16 + 2 * PICTURE_BYTES);
}

const CHAT_SERVER = "rpc/examples/chat/chat_server.ts";

const EXAMPLES: Record<string, (file: string, place: Place) => Promise<void>> = {
  async "cloud/examples/box_office.ts"(file, place) {
    assertStringIncludes(await finish(file, [], place), "409 Seat 12 is taken");
  },
  async "cloud/ml/examples/fashion_mnist.ts"(file, place) {
    for (const part of ["train", "t10k"]) writePictures(place.folder, part);
    assertStringIncludes(await finish(file, ["dense", place.folder], place), "accuracy 100.00 %");
  },
  async "git/examples/wiki/wiki.ts"(file, place) {
    await using wiki = await start(file, [place.folder], place);
    assertStringIncludes(await readPage(wiki, "/"), "Home");
  },
  async "orm/examples/tasks.ts"(file, place) {
    const store = ["--file", join(place.folder, "tasks.db")];
    await finish(file, ["add", "Buy milk", ...store], place);
    assertStringIncludes(await finish(file, ["list", ...store], place), "Buy milk");
  },
  async "raft/examples/booking/booking.ts"(file, place) {
    const member = ["--id", "1", "--members", `1=127.0.0.1:${freePort()}`, "--data", place.folder];
    await using server = await start(file, ["serve", ...member, "--port", "0"], place);
    const book = ["book", "Ada", "11", "--servers", `tcp://${server.address}`];
    assertStringIncludes(await finish(file, book, place), "Booked");
  },
  async "rpc/examples/chat/chat.ts"(file, place) {
    await using server = await start(
      CHAT_SERVER,
      ["--port", "0", "--uploads", place.folder],
      place,
    );
    assertStringIncludes(await finish(file, ["--server", server.address], place), "Disconnected");
  },
  async "web/examples/realworld.ts"(file, place) {
    await using api = await start(file, [`sqlite:${join(place.folder, "blog.db")}`], place);
    assertEquals(JSON.parse(await readPage(api, "/api/tags")), { tags: [] });
  },
  async "web/examples/shop.ts"(file, place) {
    await using shop = await start(file, [], place);
    assertStringIncludes(await readPage(shop, "/"), 'id="products"');
  },
};

Deno.test("every program among the examples has a test of its command", () => {
  const programs = listFiles()
    .filter((path) => /\/examples\/.*\.ts$/.test(path) && !path.startsWith(DENO_APP_FOLDER))
    .filter((path) => Deno.readTextFileSync(join(ROOT, path)).includes("import.meta.main"));
  assertEquals(programs.sort(), [...Object.keys(EXAMPLES), CHAT_SERVER].sort());
});

for (const [file, use] of Object.entries(EXAMPLES)) {
  Deno.test(`${file} starts without JSR`, async () => {
    using folder = temporaryFolder();
    await using emptyRegistry = Deno.serve(
      { hostname: "127.0.0.1", port: 0, onListen() {} },
      () => new Response(null, { status: 404 }),
    );
    const env = {
      JSR_URL: `http://127.0.0.1:${emptyRegistry.addr.port}`,
      DENO_SERVE_ADDRESS: "tcp:127.0.0.1:0", // in place of an example's fixed port
      TMPDIR: folder.path,
    };
    await use(file, { folder: folder.path, env });
  });
}
