/** Needs `kube-apiserver` and `kubectl` in `PATH`; conda-forge has them in `kubernetes-server` and `kubernetes-client`. */
import { assert, assertEquals } from "@std/assert";
import { generateKeyPairSync } from "node:crypto";
import { freePort } from "../../../_internal/testing/free_port.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { succeeds } from "../../../_internal/testing/programs.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { sleep } from "../../../_internal/time.ts";
import { EtcdServer } from "../../../servers/etcd/server.ts";
import { writeTree } from "./_test_projects.ts";
import { CASES, exportOf, ODD_TEXTS } from "./_test_releases.ts";

const obstacle = !IS_SOAK
  ? "only `deno task soak` runs it"
  : succeeds("kube-apiserver", "--version") && succeeds("kubectl", "version", "--client")
  ? undefined
  : "kube-apiserver or kubectl is not in PATH";

ifAllowed.test(
  `kube-apiserver accepts every export${obstacle ? ` (ignored: ${obstacle})` : ""}`,
  { ignore: obstacle !== undefined },
  async () => {
    await using cleanup = new AsyncDisposableStack();
    const { path } = cleanup.use(temporaryFolder()), port = freePort();
    const etcd = cleanup.use(await EtcdServer.start({ port: 0 }));
    const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
    const key = `${privateKey.export({ type: "pkcs1", format: "pem" })}`;
    writeTree(path, { key, tokens: "test,admin,1,system:masters\n", config: "" });
    const server = new Deno.Command("kube-apiserver", {
      args: [
        `--etcd-servers=http://127.0.0.1:${etcd.port}`,
        ...["--bind-address=127.0.0.1", `--secure-port=${port}`, "--cert-dir=."],
        ...["--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none"],
        ...["--token-auth-file=tokens", "--service-cluster-ip-range=10.0.0.0/24"],
        ...["--service-account-key-file=key", "--service-account-issuer=test"],
        "--service-account-signing-key-file=key",
      ],
      cwd: path,
      stdout: "null",
      stderr: "null",
    }).spawn();
    let hasExited = false;
    const exit = server.status.then(() => hasExited = true);
    cleanup.defer(async () => {
      if (!hasExited) server.kill("SIGKILL");
      await exit;
    });
    const kubectl = async (...args: string[]) => {
      const { success, stdout, stderr } = await new Deno.Command("kubectl", {
        args: [
          ...[`--server=https://127.0.0.1:${port}`, "--certificate-authority=apiserver.crt"],
          ...["--kubeconfig=config", "--cache-dir=cache", "--token=test", ...args],
        ],
        cwd: path,
      }).output();
      return {
        success,
        out: new TextDecoder().decode(stdout),
        err: new TextDecoder().decode(stderr),
      };
    };
    while (
      !(await kubectl("get", "--raw=/api/v1/namespaces/default/services/kubernetes")).success
    ) {
      assert(!hasExited, "kube-apiserver has exited");
      await sleep(1_000);
    }
    const apply = (text: string) => {
      writeTree(path, { "app.yaml": text });
      return kubectl("apply", "--dry-run=server", "--validate=strict", "-f=app.yaml", "-o=json");
    };
    for (const [name, one] of Object.entries(CASES)) {
      const text = exportOf(one), { success, out, err } = await apply(text);
      assertEquals([name, success, err], [name, true, ""]);
      const items = JSON.parse(out).items ?? [JSON.parse(out)];
      assertEquals(items.length, text.match(/^kind:/gm)!.length);
      if (name !== "variables") continue;
      const { env } = items[0].spec.template.spec.containers[0];
      assertEquals(env.slice(4, -1).map(({ value = "" }) => value), ODD_TEXTS);
    }
    assert(!(await apply(exportOf({}).replace("maxSurge", "maxSurges"))).success);
  },
);
