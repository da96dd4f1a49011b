import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { parse } from "@std/yaml";
import { CASES, exportOf, ODD_TEXTS } from "./_test_releases.ts";

// deno-lint-ignore no-explicit-any
const documents = (name: string): any[] =>
  exportOf(CASES[name]!).split(/^---\n/m).map((text) => parse(text));
const containerOf = (name: string) => documents(name)[0].spec.template.spec.containers[0];

Deno.test("`exportManifests()` writes the objects that an application needs", () => {
  const kinds = (name: string) => documents(name).map(({ kind }) => kind).join(" ");
  assertEquals(kinds("requests"), "Deployment Service Ingress HorizontalPodAutoscaler");
  assertEquals(kinds("worker"), "Deployment HorizontalPodAutoscaler");
  assertEquals(kinds("volume"), "Deployment PersistentVolumeClaim Service Ingress");
  assertEquals(kinds("stateful"), "StatefulSet Service Ingress");
  assertEquals(documents("volume")[0].spec.strategy, { type: "Recreate" });
  assertEquals(documents("scaled").at(-1).spec.scaleTargetRef.kind, "StatefulSet");
  assertEquals(["rootfs", "requests"].map((name) => documents(name)[0].spec.replicas), [
    0,
    undefined,
  ]);
});

Deno.test("`exportManifests()` opens no port that was bound to a loopback address", () => {
  const [, inner, outer, ingress] = documents("ports");
  assertEquals(inner.spec.ports.map(({ port }: { port: number }) => port), [80, 9100, 22]);
  assertEquals(outer.spec.ports, [{ name: "tcp-8000", port: 8000, targetPort: 80 }]);
  assertEquals(ingress.spec.rules[1].host, "shop.example.com");
});

Deno.test("`exportManifests()` keeps commands and variables as they are", () => {
  assertEquals(containerOf("command").command, ["tini", "--", "sh", "-c", "echo $$(date) $$$"]);
  assertEquals(containerOf("rootfs").command, ["/start"]);
  const { env } = containerOf("variables");
  assertEquals(env.slice(4, -1).map(({ value }: { value: string }) => value), ODD_TEXTS);
});

Deno.test("`exportManifests()` tells a program where to listen, as a container of the platform does", () => {
  const [_instance, ...env]: { name: string; value: string }[] = containerOf("ports").env;
  assertEquals(env.map(({ name, value }) => `${name}=${value}`), [
    "HOST=0.0.0.0",
    "PORT=80",
    "PORT_80=80",
    "PORT_9100=9100",
    "PORT_22=22",
  ]);
});

Deno.test("`exportManifests()` refers to secrets, and says what is missing", () => {
  assertEquals(containerOf("secrets").volumeMounts, [
    {
      name: "secrets",
      mountPath: "/run/secrets/api_key.txt",
      subPath: "api_key.txt",
      readOnly: true,
    },
    { name: "secrets", mountPath: "/etc/tls.pem", subPath: "tls", readOnly: true },
  ]);
  assert(documents("secrets").every(({ kind }) => kind !== "Secret"));
  assertStringIncludes(
    exportOf(CASES.secrets!),
    "create secret generic shop --from-file=api_key.txt",
  );
  assertStringIncludes(exportOf(CASES.folder!), "# Build an image with the folder my app at /app");
});

Deno.test("`exportManifests()` turns checks into probes, and constraints into an affinity", () => {
  const actionOf = (given: Parameters<typeof exportOf>[0]) => {
    const { readinessProbe = {} } =
      (parse(exportOf(given).split(/^---\n/m)[0]!) as ReturnType<typeof documents>[0])
        .spec.template.spec.containers[0];
    return Object.entries(readinessProbe)[0];
  };
  const httpHeaders = [{ name: "Host", value: "a.example" }];
  assertEquals(
    [{}, { worker: true }, CASES.check!, { health: { path: "/" }, domains: ["a.example"] }].map(
      actionOf,
    ),
    [
      ["tcpSocket", { port: 8_080 }],
      undefined,
      ["exec", { command: ["true"] }],
      ["httpGet", { path: "/", port: 8_080, httpHeaders }],
    ],
  );
  const { nodeAffinity } = documents("limits")[0].spec.template.spec.affinity;
  assertEquals(
    nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0]
      .matchExpressions,
    [
      { key: "disk", operator: "In", values: ["ssd"] },
      { key: "kubernetes.io/hostname", operator: "NotIn", values: ["node-2"] },
    ],
  );
  const { command, workingDir } = containerOf("folder");
  assertEquals([command, workingDir, containerOf("defaults").workingDir], [
    ["deno", "task", "start"],
    "/app",
    undefined,
  ]);
  assertEquals(
    ["secrets", "defaults"].map((name) => documents(name)[0].spec.template.spec.volumes),
    [
      [{ name: "secrets", secret: { secretName: "shop" } }],
      undefined,
    ],
  );
});

Deno.test("`exportManifests()` scales by the application's goals, and comments only on what it has", () => {
  const targets = (name: string) =>
    documents(name).at(-1).spec.metrics.map((
      { resource, pods }: Record<string, { target: object }>,
    ) => Object.values((resource ?? pods)!.target).join(" "));
  assertEquals(["worker", "scaled", "requests"].map(targets), [
    ["AverageValue 625m"],
    ["Utilization 150", "AverageValue 0.5"],
    ["AverageValue 10"],
  ]);
  for (
    const [words, names] of [
      ["its affinity", "limits"],
      ["whenever they exit", "rootfs"],
      ["port-forward", "ports"],
      ["metrics-server", "worker scaled"],
      ["custom metrics", "scaled requests"],
    ] as const
  ) {
    assertEquals(
      Object.keys(CASES).filter((name) => exportOf(CASES[name]!).includes(words)).join(" "),
      names,
    );
  }
});
