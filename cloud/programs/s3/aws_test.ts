import { assertEquals, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { exchange } from "../../../servers/s3/_test_client.ts";
import { S3Server } from "../../../servers/s3/mod.ts";
import { run } from "../_test_run.ts";
import { findUnsupported } from "../find_unsupported.ts";

async function startLocalStack() {
  const server = await S3Server.start({ port: 0, flavor: "localstack" });
  await exchange(server.url, "PUT /box");
  const resolve = (host?: string, port?: number) =>
    host === "localhost" && port === 4_566 ? server : undefined;
  return Object.assign(server, {
    run: (script: string) => run(script, { ports: [4_566], resolve }),
  });
}

ifAllowed.test("`awslocal` reads back the settings that it has written", async () => {
  await using localStack = await startLocalStack();
  const Filter = { And: { Prefix: "a/", Tags: [{ Key: "k", Value: "1" }] } };
  const Transitions = [{ Days: 30, StorageClass: "GLACIER" }];
  const cases: [name: string, option: string, value: object, query: string][] = [
    ["bucket-cors", "cors-configuration", {
      CORSRules: [{ AllowedOrigins: ["*"], AllowedMethods: ["GET", "PUT"], MaxAgeSeconds: 9 }],
    }, "@"],
    ["bucket-lifecycle-configuration", "lifecycle-configuration", {
      Rules: [{ ID: "1", Status: "Enabled", Filter, Transitions }],
    }, "@"],
    [
      "public-access-block",
      "public-access-block-configuration",
      { BlockPublicAcls: false },
      "PublicAccessBlockConfiguration",
    ],
    ["bucket-encryption", "server-side-encryption-configuration", {
      Rules: [{ ApplyServerSideEncryptionByDefault: { SSEAlgorithm: "AES256" } }],
    }, "ServerSideEncryptionConfiguration"],
  ];

  for (const [name, option, value, query] of cases) {
    const { stdout, stderr } = await localStack.run(`
      awslocal s3api put-${name} --bucket box --${option} '${JSON.stringify(value)}'
      awslocal s3api get-${name} --bucket box --query ${query}`);
    assertEquals(stderr, "");
    assertEquals(JSON.parse(stdout), value);
  }
});

ifAllowed.test("`awslocal` sends regions and ACLs", async () => {
  await using localStack = await startLocalStack();
  const { stdout } = await localStack.run(`
    aws configure set default.region eu-west-1; aws configure set output text
    awslocal s3 mb s3://far; awslocal s3api get-bucket-location --bucket far
    awslocal s3api put-bucket-acl --bucket far --acl public-read
    awslocal s3api get-bucket-acl --bucket far --query "Grants[?Grantee.Type=='Group'].Permission"`);
  assertEquals(stdout, "make_bucket: far\neu-west-1\nREAD\n");
});

ifAllowed.test("`aws` says why it fails", async () => {
  await using localStack = await startLocalStack();
  await exchange(localStack.url, "PUT /box/../up", { body: "x" });
  const cases: [script: string, message: string][] = [
    ["aws s3 ls", "without --endpoint-url"],
    ["awslocal s3 rm s3://box", "is a bucket"],
    ["awslocal s3 sync s3://box out", "leads out of out"],
    ["awslocal s3api put-bucket-tagging --bucket box --tagging 'TagSet=[{'", "syntax is wrong"],
    ["awslocal s3api list-buckets --query 'max(a)'", "--query max(a) is not supported"],
    ["echo | awslocal s3 cp - s3://box/a --metadata a=日本", "x-amz-meta-a"],
  ];
  for (const [script, message] of cases) {
    assertStringIncludes((await localStack.run(script)).stderr, message);
  }
});

Deno.test("a script is checked for the commands that `aws` lacks", () => {
  const check = (script: string) =>
    findUnsupported(["sh", "-c", script], { env: {}, pathOf: () => undefined });
  assertEquals(
    check('aws --endpoint-url=$URL --region $REGION s3 mb $NAME; aws s3 "$@"'),
    undefined,
  );
  assertEquals(
    check("aws --endpoint=$URL sqs list-queues"),
    "aws sqs list-queues is not supported",
  );
  assertEquals(check("awslocal s3 cp a s3://b --sse"), "awslocal s3 cp --sse is not supported");
});

ifAllowed.test("`awslocal` has the exit codes of the AWS CLI 1.45.11", async () => {
  await using localStack = await startLocalStack();
  const codes = {
    "s3api head-bucket --bucket none": 255,
    "s3 ls s3://none": 255,
    "s3 mb nope": 255,
    "s3 mb s3://a b": 255,
    "s3 mb": 2,
    "s3api head-bucket": 2,
    "s3api wait no": 2,
    "s3api get-object --bucket a --key b": 2,
    "configure set a": 2,
  };
  for (const [words, code] of Object.entries(codes)) {
    assertEquals((await localStack.run(`awslocal ${words}; echo $?`)).stdout, `${code}\n`, words);
  }
});

ifAllowed.test("a new bucket of LocalStack reports an access block and its ownership", async () => {
  await using localStack = await startLocalStack();
  const read = async (name: string) =>
    await (await fetch(new URL(`/box?${name}`, localStack.url))).text();
  assertStringIncludes(await read("ownershipControls"), ">BucketOwnerEnforced<");
  assertStringIncludes(await read("publicAccessBlock"), "<BlockPublicPolicy>true<");

  await localStack.run(
    "awslocal s3api delete-public-access-block --bucket box; awslocal s3 mb s3://box",
  );
  assertStringIncludes(await read("publicAccessBlock"), "NoSuchPublicAccessBlockConfiguration");
});
