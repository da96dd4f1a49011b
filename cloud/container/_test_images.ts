/** Runs only in the sandbox; see `container_e2e_test.ts`. */
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { Buffer } from "node:buffer";
import { gzipSync, zstdCompressSync } from "node:zlib";
import type { TarHeader } from "../../_internal/tar.ts";
import { makeCertificates } from "../../_internal/testing/certificates.ts";
import { isInstalled } from "../../_internal/testing/programs.ts";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { until } from "../../_internal/testing/until.ts";
import { serve } from "../../web/server/mod.ts";
import { EngineClient } from "./_engine_client.ts";
import { digestOf } from "./_ids.ts";
import { collect } from "./_streams.ts";
import { CLI, execute, makeRootfs, shell } from "./_test_sandbox.ts";
import type { Described } from "./commands/command.ts";
import { type Entry, pack, readEntries } from "./images/archive.ts";
import { MEDIA } from "./images/formats.ts";
import { walk } from "./images/pack.ts";
import { ARCHITECTURE } from "./images/reference.ts";
import { RootFolder } from "./linux/root_folder.ts";
import { Container, ContainerError } from "./mod.ts";

const SANDBOX = Deno.env.get("SANDBOX")!, DATA = `${SANDBOX}/data`;
await makeRootfs(`${SANDBOX}/rootfs`);
await shell(`tar -C rootfs -c . | ${CLI.join(" ")} import - base`, SANDBOX);
await EngineClient.connect(undefined);
const hasUmoci = isInstalled("umoci");

function entry(
  path: string,
  kind: TarHeader["kind"] = "file",
  more: Partial<TarHeader> = {},
  body = path,
): Entry {
  const bytes = Buffer.from(kind === "file" && !path.includes(".wh.") ? body : "");
  return [{ path, kind, mode: 0o755, mtimeMs: 1e12, sizeBytes: bytes.length, ...more }, [bytes]];
}

const tar = (entries: Entry[]) => collect(pack(entries), Infinity, "");

/** The blobs of an image by digest, with the descriptor of its manifest. */
async function imageOf(
  layers: Entry[][],
  compress: (bytes: Uint8Array) => Uint8Array = gzipSync,
  architecture = ARCHITECTURE,
) {
  const blobs = new Map<string, Uint8Array>();
  const add = (value: object, mediaType: string) => {
    const bytes = value instanceof Uint8Array ? value : Buffer.from(JSON.stringify(value));
    blobs.set(digestOf(bytes), bytes);
    return { mediaType, digest: digestOf(bytes), size: bytes.length };
  };
  const plain = await Promise.all(layers.map(tar));
  const config = add({
    os: "linux",
    architecture,
    config: {},
    rootfs: { type: "layers", diff_ids: plain.map(digestOf) },
  }, MEDIA.config);
  const listed = plain.map((bytes) => add(compress(bytes), `${MEDIA.layer}+gzip`));
  return {
    blobs,
    layers: listed,
    top: add(
      { schemaVersion: 2, mediaType: MEDIA.manifest, config, layers: listed },
      MEDIA.manifest,
    ),
  };
}

async function load(
  client: EngineClient,
  name: string,
  { blobs, top }: Awaited<ReturnType<typeof imageOf>>,
): Promise<Uint8Array> {
  const index = {
    schemaVersion: 2,
    manifests: [{
      ...top,
      annotations: {
        "org.opencontainers.image.ref.name": "x",
        "io.containerd.image.name": `${name}:latest`,
      },
    }],
  };
  const body = await tar([
    entry("oci-layout", "file", {}, '{"imageLayoutVersion":"1.0.0"}'),
    entry("index.json", "file", {}, JSON.stringify(index)),
    ...[...blobs].map((
      [digest, bytes],
    ): Entry => [{ ...entry(`blobs/sha256/${digest.slice(7)}`)[0], sizeBytes: bytes.length }, [
      bytes,
    ]]),
  ]);
  await Array.fromAsync(client.messages("POST", "/images/load", { body }));
  return body;
}

async function listing(entries: AsyncIterable<Entry> | Iterable<Entry>): Promise<string[]> {
  const lines = [];
  for await (
    const [{ path, kind, mode, uid, gid, target, xattrs = [], mtimeMs }, contents] of entries
  ) {
    const body = Buffer.from(await collect(contents, Infinity, ""));
    lines.push(
      `${path} ${kind} ${mode} ${uid}:${gid} ${target} ${[...xattrs]} ${
        kind === "folder" ? "" : mtimeMs
      } ${body}`,
    );
  }
  return lines;
}

async function treeOf(client: EngineClient, Image: string): Promise<string[]> {
  const { Id } = await client.call<Described>("POST", "/containers/create", {
    json: { Image, Cmd: ["x"] },
    query: { owner: client.owner },
  });
  return await listing(readEntries((await client.request("GET", `/containers/${Id}/export`)).body));
}

/** Layers that add, replace, link and delete in a small tree, with whiteouts before and after additions. */
function randomLayers(seed: number): Entry[][] {
  const random = randomIntegers(seed);
  const about = () => ({
    uid: random(3),
    gid: random(3),
    mode: 0o700 + random(64),
    xattrs: new Map(random(3) ? [] : [["user.k", Uint8Array.of(random(256), 0)]]),
  });
  const fill = (folder: string, depth: number): Entry[] => {
    const groups = ["a", "b", "c", "d".repeat(120)].map((name): Entry[] => {
      const path = folder + name,
        whiteout = entry(`${folder}.wh.${name}`),
        file = entry(path, "file", about(), `${random(1e6)}`);
      const choices = [
        () => [],
        () => [whiteout],
        () => [file],
        () => random(2) ? [whiteout, file] : [file, whiteout],
        () => [entry(path, "link", { target: `/nowhere${random(3)}` })],
        () => [entry(path, "fifo", { uid: 5 })],
        () => [
          file,
          entry(`${path}.link`, "hardlink", {
            ...file[0],
            path: `${path}.link`,
            kind: "hardlink",
            sizeBytes: 0,
            target: path,
          }),
        ],
      ];
      return depth < 3 && random(5) < 2
        ? [entry(path, "folder", about()), ...fill(`${path}/`, depth + 1)]
        : choices[random(choices.length)]!();
    });
    if (depth > 0 && random(4) === 0) groups.splice(random(5), 0, [entry(`${folder}.wh..wh..opq`)]);
    return groups.flat();
  };
  return Array.from({ length: 2 + random(4) }, () => fill("", 0));
}

Deno.test(
  `Generated images unpack to the trees that umoci makes${hasUmoci ? "" : " (needs umoci)"}`,
  { ignore: !hasUmoci, sanitizeResources: false },
  async () => {
    await using client = await EngineClient.connect(undefined);
    for (const seed of drawSeeds(3)) {
      Deno.writeFileSync(
        `${SANDBOX}/layout.tar`,
        await load(client, `random${seed}`, await imageOf(randomLayers(seed * 7_919))),
      );
      await shell(
        `mkdir l${seed}; tar -C l${seed} -xf layout.tar; umoci raw unpack --image l${seed}:x t${seed}`,
        SANDBOX,
      );
      using theirs = RootFolder.open(`${SANDBOX}/t${seed}`);
      assertEquals(
        await treeOf(client, `random${seed}`),
        await listing(walk(theirs, ".", "")),
        `seed ${seed}`,
      );
    }
  },
);

Deno.test("Paths and links of a layer stay inside it, and a wrong architecture is named", {
  sanitizeResources: false,
}, async () => {
  await using client = await EngineClient.connect(undefined);
  const layers = [[entry("../../up"), entry("out", "link", { target: SANDBOX })], [
    entry("out/written"),
    entry("hard", "hardlink", { target: "../up" }),
  ]];
  await load(client, "paths", await imageOf(layers, zstdCompressSync, "s390x"));
  const paths = (await treeOf(client, "paths")).map((line) => `/${line.split(" ")[0]}`);
  assert(
    ["/up", "/hard", `${SANDBOX}/written`].every((path) => paths.includes(path)),
    paths.join(),
  );
  await assertRejects(() => Deno.lstat(`${SANDBOX}/written`), Deno.errors.NotFound);
  await assertRejects(
    () => Container.run({ image: "paths", command: ["x"] }),
    ContainerError,
    "s390x",
  );
  await assertRejects(
    async () => load(client, "deep", await imageOf(Array(128).fill([]))),
    ContainerError,
    "127 layers",
  );
});

Deno.test("A pull logs in, resumes, checks digests, and keeps credentials from other hosts", {
  sanitizeResources: false,
}, async () => {
  const { blobs, top, layers: [layer] } = await imageOf([[
    entry("noise", "file", {}, Array.from({ length: 9_000 }, () => crypto.randomUUID()).join()),
  ]]);
  const seen: string[] = [];
  let isCorrupt = true;
  await using storage = serve({ port: 0 }, (request) => {
    const digest = new URL(request.url).pathname.slice(1),
      bytes = new Uint8Array(blobs.get(digest)!),
      from = Number(/\d+/.exec(request.headers.get("range") ?? "0")![0]);
    if (digest !== layer!.digest) return new Response(bytes);
    if (isCorrupt) return new Response(bytes.reverse());
    seen.push(`${request.headers.get("authorization")} ${from}`);
    if (from > 0) return new Response(bytes.slice(from), { status: 206 });
    return new Response(ReadableStream.from((async function* () {
      yield bytes.slice(0, 1_000);
      await until(() =>
        Deno.stat(`${DATA}/images/downloads/${digest.slice(7)}`).then(
          ({ size }) => size > 0,
          () => false,
        )
      );
      throw new Error("cut off");
    })()));
  });
  await using registry = serve({ port: 0 }, (request) => {
    const { pathname, origin } = new URL(request.url), login = request.headers.get("authorization");
    if (pathname === "/token") {
      return Response.json({ token: "t" }, {
        status: login === `Basic ${btoa("ada:p:w")}` ? 200 : 401,
      });
    }
    if (login !== "Bearer t") {
      return new Response(null, {
        status: 401,
        headers: { "www-authenticate": `Bearer realm="${origin}/token"` },
      });
    }
    const name = pathname.split("/").at(-1)!;
    if (name === "latest") {
      return Response.json({
        manifests: [{ ...layer, platform: { os: "linux", architecture: "mips" } }, {
          ...top,
          platform: { os: "linux", architecture: ARCHITECTURE },
        }],
      });
    }
    return name === top.digest
      ? new Response(new Uint8Array(blobs.get(name)!))
      : Response.redirect(`http://127.0.0.1:${storage.port}/${name}`, 307);
  });
  await using client = await EngineClient.connect(undefined);
  const host = `127.0.0.1:${registry.port}`,
    pull = () => Array.fromAsync(client.transfer("pull", `${host}/app`));
  await assertRejects(pull, ContainerError, "denied");
  await shell(
    `mkdir docker; echo '{"auths":{"${host}":{"auth":"${btoa("ada:p:w")}"}}}' > docker/config.json`,
    SANDBOX,
  );
  await assertRejects(pull, ContainerError, "another digest");
  await assertRejects(
    () => client.call("GET", `/images/${host}/app/json`),
    ContainerError,
    "No such image",
  );
  isCorrupt = false;
  await Promise.all([pull(), pull()]);
  assertEquals(seen, ["null 0", "null 1000"]);
  assertStringIncludes((await treeOf(client, `${host}/app`))[0]!, "noise file");
});

Deno.test("A registry over HTTPS is trusted through `certs.d`, and a helper gives the login", {
  sanitizeResources: false,
}, async () => {
  const { blobs, top } = await imageOf([[entry("private")]]), { ca, ...tls } = makeCertificates();
  await using registry = serve(
    { port: 0, tls },
    ({ url, headers }) =>
      url.includes("/public/") || headers.get("authorization") === `Basic ${btoa("ada:pw")}`
        ? new Response(new Uint8Array(blobs.get(url.split("/").at(-1)!) ?? blobs.get(top.digest)!))
        : new Response(null, { status: 401, headers: { "www-authenticate": "Basic" } }),
  );
  const host = `127.0.0.1:${registry.port}`, folder = `${SANDBOX}/tls`;
  await shell(`mkdir -p ${folder}/data/certs.d/${host}; cd ${folder}; echo {} > data/daemon.json
    echo '{"credsStore":"test"}' > config.json`);
  const pull = async (name: string, helper: string) => {
    Deno.writeTextFileSync(`${folder}/docker-credential-test`, `#!/bin/sh\n${helper}`, {
      mode: 0o755,
    });
    const { code, err } = await execute([
      ...CLI,
      "--data",
      `${folder}/data`,
      "pull",
      `${host}/${name}`,
    ], {
      env: { DOCKER_CONFIG: folder, PATH: `${folder}:${Deno.env.get("PATH")}` },
    });
    return `${code} ${err}`;
  };
  const working = `echo '{"Username":"ada","Secret":"pw"}'`, locked = "echo it is locked; exit 1";
  assertStringIncludes(await pull("app", working), `certs.d/${host}/ca.crt`);
  Deno.writeTextFileSync(`${folder}/data/certs.d/${host}/ca.crt`, ca);
  assertStringIncludes(await pull("app", locked), "docker-credential-test: it is locked");
  assertEquals([await pull("public", locked), await pull("app", working)], ["0 ", "0 "]);
});

Deno.test("A full disk leaves no half image", async () => {
  await shell(
    "mkdir small; mount -t tmpfs -o size=3m tmpfs small; tar -C rootfs -cf big.tar .",
    SANDBOX,
  );
  const run = (...args: string[]) => execute([...CLI, "--data", `${SANDBOX}/small`, ...args]);
  assertStringIncludes((await run("import", `${SANDBOX}/big.tar`, "big")).err, "no space left");
  assertEquals(
    await shell("cd small/images; find blobs/sha256 layers tmp -mindepth 1", SANDBOX),
    "",
  );
});

Deno.test("A build has stages, arguments, here-documents, ignored files and a cache", async () => {
  await shell(
    "mkdir -p context/src; cd context; echo a > src/a.txt; echo b > src/b.log; echo '**/*.log' > .dockerignore; tar -czf src.tgz src/a.txt",
    SANDBOX,
  );
  Deno.writeTextFileSync(
    `${SANDBOX}/context/Dockerfile`,
    `\ufeffARG BASE=base
FROM $BASE AS first
ARG WORD=none
RUN <<END
echo $WORD > /word
echo "two  spaces" >> /word
END
FROM base
WORKDIR /app
ENV A="x y" \\
  # a comment
  B=\${MISSING:-z}
COPY --from=first --chown=app /word ./
COPY src src
ADD src.tgz unpacked
COPY <<EOF note
$A $B
EOF
RUN rm /bin/vi
CMD cat word note; find . -type f | sort; stat -c %u word; ls /bin/vi`.replaceAll("\n", "\r\n"),
  );
  const build = () =>
    shell(`${CLI.join(" ")} build -t app --network none --build-arg WORD=given context`, SANDBOX);
  await build();
  await using container = await Container.run({ image: "app" });
  assertEquals(
    await new Response(container.stdout).text(),
    "given\ntwo  spaces\nx y z\n./note\n./src/a.txt\n./unpacked/src/a.txt\n./word\n1000\n",
  );
  assertEquals((await build()).match(/Using cache/g)?.length, 9);
  await shell("echo changed > context/src/a.txt", SANDBOX);
  assertEquals((await build()).match(/Using cache/g)?.length, 4);
});

Deno.test("`RUN --mount` has caches, files, secrets and a tmpfs, and leaves none of them in the image", async () => {
  await shell(
    `mkdir -p mounts/src; cd mounts; echo a > src/a; echo b > src/b.log; echo '**/*.log' > .dockerignore
    tar -cJf a.txz src/a; tar -cjf a.tbz src/a; xz -k src/a; mv src/a.xz .; echo hunter2-file > ../token`,
    SANDBOX,
  );
  Deno.writeTextFileSync(
    `${SANDBOX}/mounts/Dockerfile`,
    `FROM base AS tools
RUN echo tool > /tool
FROM missing AS unused
FROM base
VOLUME /out
WORKDIR /out
RUN --mount=source=src,target=in,rw --mount=from=tools,source=/tool,target=/opt/x/tool \\
  --mount=type=cache,target=/var/cache/x,sharing=locked --mount=type=tmpfs,target=/scratch,size=1m \\
  echo run >> /var/cache/x/runs; cat in/* /opt/x/tool /var/cache/x/runs > seen; touch in/new /scratch/new
RUN --network=none --mount=type=secret,id=token --mount=type=secret,id=word,env=WORD \\
  --mount=type=secret,id=absent << END
#!/bin/sh -e
cat /run/secrets/token; echo $WORD >&2; stat -c %a /run/secrets/* >> seen; echo \${#WORD} >> seen
END
ADD a.txz xz
ADD a.tbz bz
ADD a.xz .
COPY --chown=app src/a /srv/a/b/f
USER app
WORKDIR /home/app
RUN --mount=type=cache,target=/cache,uid=1000 touch /cache/mine
CMD cat /out/seen; find /out -type f | sort; stat -c %u /srv /srv/a/b /home .; ls -A /`,
  );
  const build = () =>
    shell(
      `WORD=hunter2-env ${CLI.join(" ")} build -t mounts --network none \
        --secret id=token,src=token --secret id=word,env=WORD mounts`,
      SANDBOX,
    );
  const output = await build();
  assertEquals([output.match(/\*{4}/g)?.length, output.includes("hunter2")], [2, false]);
  assertEquals((await build()).match(/Using cache/g)?.length, 13);
  await shell("echo changed > mounts/src/a", SANDBOX);
  await build();
  await using container = await Container.run({ image: "mounts" });
  assertEquals(
    (await new Response(container.stdout).text()).trim().replaceAll("\n", " "),
    "changed tool run run 400 11 /out/a.xz /out/bz/src/a /out/seen /out/xz/src/a " +
      "1000 1000 1000 1000 .dockerenv bin dev etc home out proc srv sys tmp",
  );
  assertEquals((await execute(["grep", "-rlD", "skip", "hunter2", DATA])).out, "");
});
