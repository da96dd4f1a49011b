// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { runProject } from "../../parallel/_test_project.ts";

const COMPOSE = `services:
  mq:
    image: rabbitmq:4
    command: sh -c "rabbitmq-plugins enable --offline rabbitmq_management && rabbitmq-server"
  set-up:
    image: rabbitmq:4
    environment: { RABBITMQ_NODENAME: rabbit@mq }
    command: sh -ec "rabbitmqctl await_startup; rabbitmqctl add_user app pw; rabbitmqctl set_user_tags app management"`;
const WHO_AM_I = `
  const url = "http://" + new URL(process.env.AMQP_URL).host + "/api/whoami";
  const response = await fetch(url, { headers: { authorization: "Basic " + btoa("app:pw") } });
  console.log(await response.text());`;

ifAllowed.test({
  name: "a set-up container prepares RabbitMQ with rabbitmqctl",
  ignore: Deno.build.os === "windows",
  async fn() {
    const { code, output } = await runProject({
      options: "--compose",
      files: { "compose.yaml": COMPOSE, "who.mjs": WHO_AM_I },
      script: `"${Deno.execPath()}" run -A --no-config who.mjs`,
    });
    assertEquals(
      [code, output.split("\n")[0]],
      [0, '{"name":"app","tags":["management"]}'],
      output,
    );
  },
});
