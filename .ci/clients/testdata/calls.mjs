// The programs that use our clients. They run on any runtime, and on any release.
import process from "node:process";

const TIMEOUT_MS = 120_000;
const decoder = new TextDecoder();

async function withKafka(load, address, run) {
  const { KafkaClient } = await load("servers/broker/client");
  const client = await KafkaClient.connect(address, { timeoutMs: TIMEOUT_MS });
  try {
    return await run(client);
  } finally {
    await client.close();
  }
}

const CALLS = {
  async clone(load, { url, folder, env }) {
    const { Git } = await load("git");
    await Git.clone(url, folder, { env });
  },

  async push(load, { url, folder, env }) {
    const { Git } = await load("git");
    await (await Git.open(folder, { env })).push(url, ["main"]);
  },

  produce: (load, { address, values }) =>
    withKafka(load, address, async (client) => {
      const producer = client.producer();
      await Promise.all(values.map((value) => producer.send("t", { value })));
    }),

  consume: (load, { address, count }) =>
    withKafka(load, address, async (client) => {
      const options = { groupId: "g", topics: ["t"], sessionTimeoutMs: TIMEOUT_MS };
      const consumer = client.consumer(options);
      const values = [];
      while (values.length < count) {
        values.push(...(await consumer.poll()).map(({ value }) => decoder.decode(value)));
      }
      return values;
    }),

  async etcd(load, { endpoints, user, operation, key }) {
    const { EtcdClient } = await load("servers/etcd/client");
    const options = { timeoutMs: TIMEOUT_MS, ...(user && { user }) };
    const client = await EtcdClient.connect(endpoints, options);
    try {
      if (operation === "get") return (await client.get(key))?.text();
      await (operation === "put" ? client.put(key, "new") : client.delete(key));
    } finally {
      await client.close();
    }
  },

  async otlp(load, { options, variables, names }) {
    const { OtlpExporter, Tracer } = await load("web/telemetry");
    const warnings = [];
    const log = ({ error }) => error && warnings.push(error);
    let exporter;
    // Nothing else runs before the variables are gone again.
    Object.assign(process.env, variables);
    try {
      exporter = new OtlpExporter({ ...options, serviceName: "shop", timeoutMs: TIMEOUT_MS, log });
    } finally {
      for (const name of Object.keys(variables)) delete process.env[name];
    }

    const tracer = new Tracer({ exporter });
    for (const name of names) tracer.startSpan(name).end();
    await exporter.flush();
    await exporter.close();
    if (warnings.length > 0) throw warnings[0];
  },
};

/** Runs a program, and returns its outcome. `load` imports an export by its name. */
export function call(load, name, input) {
  return CALLS[name](load, input).then(
    (value) => ({ isFinished: true, value }),
    (error) => ({ isFinished: false, message: String(error) }),
  );
}
