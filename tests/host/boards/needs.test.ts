/** The file that a Node member needs next. */

import { expect, it, onTestFinished } from "vitest";
import { Deployment, type DeploymentOptions } from "../../../host/boards/deployment/deployment.js";
import { encodeFiles } from "../../../host/boards/deployment/files-format.js";
import { MachineFiles } from "../../../host/boards/deployment/machine-files.js";
import { temporaryDirectory } from "../../support/processes/harness.js";

const PREVIOUS = "00".repeat(32);

function openDeployment(): Deployment {
  const sha256 = "11".repeat(32);
  const running = {
    sha256,
    previous: { sha256: PREVIOUS },
    file: { sha256, version: 1 },
  } as DeploymentOptions["machine"]["running"];
  const ignore = () => undefined;
  const deployment = new Deployment({
    id: 1,
    cluster: 1n,
    machine: { running, next: undefined, prepare: ignore },
    files: new MachineFiles(temporaryDirectory(), running),
    members: () => [1, 2, 3],
    send: ignore,
    greet: ignore,
    onChange: ignore,
    onNotice: ignore,
  });
  onTestFinished(() => deployment.stop());
  return deployment;
}

it.each([
  ["founded", "idle"],
  ["same-cluster", "fetching"],
] as const)("a later version of a peer that was %s leaves it %s once it knows its cluster", (standing, state) => {
  const deployment = openDeployment();
  deployment.receive(3, encodeFiles({ ...deployment.own, version: 2, running: "22".repeat(32) }), standing);
  expect(deployment.own.state).toBe("fetching");
  deployment.receive(2, encodeFiles(deployment.own), "same-cluster");
  expect(deployment.own.state).toBe(state);
});

it("a withdrawal that the switch has overtaken begins no deployment of the previous file", () => {
  const deployment = openDeployment();
  deployment.learn(7, PREVIOUS);
  deployment.receive(2, encodeFiles({ ...deployment.own, index: 7, deployed: PREVIOUS }), "same-cluster");
  expect(deployment.own).toMatchObject({ index: 0, state: "idle" });
});
