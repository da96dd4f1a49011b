/**
 * Replays `testdata/*.cases`, which are recorded with the `minio`, `mc` and `aws` in `PATH`.
 *
 * A step is a script for bash, whose answer is its standard output and an exit code other than 0. The
 * alias `m` and `$URL` lead to the server, and `quiet` drops the output of a command.
 * `policy EFFECT ACTION RESOURCE` writes the file `policy`.
 *
 * A step `as USER METHOD TARGET NAME:VALUE…` is a request with header fields. Its further lines are the
 * body, and its answer is an error's code or the status. `anyone` does not sign, and the secret key of
 * each other user is `USER-secret`.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { freePort } from "../../../_internal/testing/free_port.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { recordedCases, type Session } from "../../../_internal/testing/recorded_cases.ts";
import { sleep } from "../../../_internal/time.ts";
import { exchange } from "../../../servers/s3/_test_client.ts";
import { signedHeaders } from "../../../servers/s3/internal.ts";
import { S3Server } from "../../../servers/s3/mod.ts";
import { run } from "../_test_run.ts";

const PRELUDE = String.raw`
quiet() { "$@" >/dev/null; }
policy() {
  local statement="\"Effect\":\"$1\",\"Principal\":\"*\",\"Action\":\"s3:$2\""
  echo "{\"Version\":\"2012-10-17\",\"Statement\":[{$statement,\"Resource\":\"arn:aws:s3:::$3\"}]}" >policy
}`;
const FILES = { "a.txt": "hello\n", "seed/a.txt": "one\n", "seed/sub/b.json": "{}\n" };
const TIME = /\d{4}-\d\d-\d\d \d\d:\d\d:\d\d/g;

type Shell = (
  script: string,
  env: Record<string, string>,
  folder: string,
) => Promise<{ stdout: string; code: number }>;

async function request(url: string, step: string): Promise<string> {
  const [first, ...lines] = step.split("\n");
  const [, user = "", method = "", target = "", ...fields] = first!.split(" ");
  const given = Object.fromEntries(fields.map((field) => field.split(/:(.*)/)));
  const keys = { accessKey: user, secretKey: `${user}-secret` };
  const headers = user === "anyone"
    ? given
    : signedHeaders(keys, method, new URL(target, url), given);

  const answer = await exchange(url, `${method} ${target}`, { headers, body: lines.join("\n") });
  return String(answer.outcome);
}

function sessionOf(stack: AsyncDisposableStack, url: string, shell: Shell): Session {
  const folder = stack.use(temporaryFolder()).path;
  mkdirSync(`${folder}/seed/sub`, { recursive: true });
  for (const [path, text] of Object.entries(FILES)) writeFileSync(`${folder}/${path}`, text);

  const env = {
    URL: url,
    MC_HOST_m: url.replace("//", "//root:root-secret@"),
    AWS_ACCESS_KEY_ID: "root",
    AWS_SECRET_ACCESS_KEY: "root-secret",
    AWS: `aws --endpoint-url ${url}`,
  };
  return {
    async run(step) {
      if (step.startsWith("as ")) return await request(url, step);
      const { stdout, code } = await shell(`${PRELUDE}\n${step}\n`, env, folder);
      const text = stdout.replace(TIME, "TIME").replace(/ +$/gm, "");
      return `${text}${code === 0 ? "" : `exit ${code}`}`.trimEnd();
    },
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}

async function startOurs(): Promise<Session> {
  const stack = new AsyncDisposableStack();
  const login = { accessKey: "root", password: "root-secret" };
  const server = stack.use(await S3Server.start({ port: 0, flavor: "minio", ...login }));

  return sessionOf(stack, server.url, (script, env, folder) =>
    run(script, {
      env,
      workingDir: "/project",
      mountPoints: ["/project"],
      pathOf: (path) => path.startsWith("/project") ? path.replace("/project", folder) : undefined,
      resolve: () => server,
    }));
}

async function startIncumbent(): Promise<Session> {
  const stack = new AsyncDisposableStack();
  const HOME = stack.use(temporaryFolder()).path;
  const address = `127.0.0.1:${freePort()}`;

  const login = { MINIO_ROOT_USER: "root", MINIO_ROOT_PASSWORD: "root-secret" };
  stack.use(new Deno.Command("minio", {
    args: ["server", `${HOME}/data`, "--address", address],
    env: { HOME, MINIO_BROWSER: "off", MINIO_UPDATE: "off", ...login },
    stdout: "null",
    stderr: "null",
  }).spawn());
  const url = `http://${address}`;
  while (await request(url, "as root GET /").catch(() => "") !== "200") await sleep(100);

  return sessionOf(stack, url, async (script, env, cwd) => {
    const { stdout, code } = await new Deno.Command("bash", {
      args: ["-c", script],
      env: { ...env, HOME, AWS_EC2_METADATA_DISABLED: "true" },
      cwd,
      stdin: "null",
    }).output();
    return { stdout: new TextDecoder().decode(stdout), code };
  });
}

recordedCases("`mc`, `aws` and the server do what the originals do", {
  folder: new URL("./testdata/", import.meta.url),
  startOurs,
  startIncumbent,
});
