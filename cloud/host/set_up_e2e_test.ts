import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import process from "node:process";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { projectWith } from "../compose/_test_project.ts";
import { override } from "../testing/projects.ts";

const FILE = `services:
  s3:
    image: localstack/localstack:s3-latest
    ports: ["4566"]
    volumes: [./hook.sh:/etc/localstack/init/ready.d/hook.sh]
    healthcheck: { test: "awslocal s3 mb s3://checked" }
  seed: { image: amazon/aws-cli, entrypoint: "sh -c 'aws s3 mb s3://lost; python a.py'" }
`;
const TESTS = `const text = await (await fetch(Deno.env.get("S3_ENDPOINT"))).text();
  console.log(text.match(/(?<=<Name>)\\w+/g).join(), Deno.env.has("AWS_PROFILE"));
  console.error("The tests have ended")`;

ifAllowed.test("`run` starts the tests after the set-up and without a profile of AWS, and ends with what is missing", async () => {
  await using project = projectWith({
    "compose.yaml": FILE,
    "hook.sh": "sleep 0.5; awslocal s3 mb s3://hooked",
  });
  using _profile = { [Symbol.dispose]: override(process.env, { AWS_PROFILE: "work" }) };
  const { stdout, stderr } = await project.gw([
    "run",
    "--compose",
    "--",
    Deno.execPath(),
    "eval",
    TESTS,
  ]);

  assertEquals(stdout.trim(), "checked,hooked false", stderr);
  assertStringIncludes(stderr, "--keep-env AWS_PROFILE");
  assertMatch(
    stderr.trim(),
    /have ended\nThe set-up in seed .* the bucket lost will be missing\.$/,
  );
});
