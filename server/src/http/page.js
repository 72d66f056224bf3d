// Polls `/status` every second, shows the migration status, and logs each change.
"use strict";
(() => {
  const POLL_INTERVAL_MS = 1000;
  const EVENTS_MAX = 100;
  const byId = (id) => document.getElementById(id);
  const setText = (id, text) => { if (byId(id).textContent !== text) byId(id).textContent = text; };

  // Strings are appended as text nodes, so that names cannot inject markup.
  function element(name, className, ...children) {
    const node = document.createElement(name);
    if (className) node.className = className;
    node.append(...children);
    return node;
  }

  // Headline, CSS class and current step of each migration phase.
  const phases = {
    None: ["This cluster is not being migrated", "", -1],
    PreMigration: ["Waiting for the brokers", "warning", 0],
    Migration: ["Dual write is active", "success", 1],
    PostMigration: ["The migration is finalized", "success", 4],
    RollingBack: ["Rolling back to ZooKeeper", "warning", -1],
    RolledBack: ["The migration is rolled back", "success", -1],
  };

  function describePhase({ state, brokersInZookeeperMode, zookeeperOffset }) {
    if (state !== "Migration") return phases[state];
    if (zookeeperOffset === undefined) return ["ZooKeeper is catching up", "warning", 1];
    if (brokersInZookeeperMode.length === 0) return ["All brokers run in KRaft mode", "success", 2];
    return phases.Migration;
  }

  const modes = { zookeeper: "ZooKeeper mode", "pending-ack": "ZooKeeper mode, pending ack", kraft: "KRaft mode" };

  // Returns pairs of broker id and mode, sorted by id.
  function brokerModes(migration) {
    const pending = new Set(migration.brokersPendingAck);
    const zookeeper = migration.brokersInZookeeperMode.map((id) => [id, pending.has(id) ? "pending-ack" : "zookeeper"]);
    const kraft = migration.brokersInKraftMode.map((id) => [id, "kraft"]);
    return [...zookeeper, ...kraft].sort(([a], [b]) => a - b);
  }

  function formatZookeeperOffset({ zookeeperOffset: offset, zookeeperLag: lag }) {
    if (offset === undefined) return "not being written";
    return `${offset.toLocaleString("en")} (${lag > 0 ? `lag: ${lag.toLocaleString("en")}` : "in sync"})`;
  }

  function formatParityAge({ parityAgeSeconds: seconds, parityProblem }) {
    if (seconds === undefined) return "never";
    const [count, unit] = seconds < 60 ? [seconds, "s"] : seconds < 3600 ? [seconds / 60, "min"] : [seconds / 3600, "h"];
    return `${Math.floor(count)} ${unit} ago${parityProblem ? ", no longer valid" : ""}`;
  }

  // Results that can no longer change, by phase and operation.
  const finalResults = {
    PostMigration: { finalize: "Done: the migration is finalized", rollback: "No:" },
    RollingBack: { finalize: "No:", rollback: "In progress:" },
    RolledBack: { finalize: "No:", rollback: "Done: the migration is rolled back" },
  };

  function showCheck(id, { state, blockers, warnings, nextSteps }) {
    const [result, list] = byId(id).querySelectorAll(".result, ul");
    result.textContent = finalResults[state]?.[id] ?? (blockers.length === 0 ? "Yes" : "Not yet:");
    const problems = blockers.map(({ message, fix }) => (fix ? `${message}; ${fix}` : message));
    // Commands in messages are quoted with backticks.
    const markup = (text) => text.split("`").map((part, index) => (index % 2 ? element("code", "", part) : part));
    list.replaceChildren(...[...problems, ...warnings, ...nextSteps].map((text) => element("li", "", ...markup(text))));
  }

  const lastValues = new Map();
  // Adds an event if the value has changed since the previous poll.
  function logChange(subject, value) {
    const previous = lastValues.get(subject);
    lastValues.set(subject, value);
    if (previous === undefined || previous === value) return;
    const time = element("time", "", new Date().toLocaleTimeString());
    byId("events").prepend(element("li", "", time, element("span", "", `${subject}: ${value}`)));
    while (byId("events").children.length > EVENTS_MAX) byId("events").lastChild.remove();
  }

  function showMigration({ finalize, rollback }) {
    const [headline, className, step] = describePhase(finalize);
    setText("headline", headline);
    document.body.className = className;
    [...byId("steps").children].forEach((item, index) => {
      item.className = index < step ? "done" : index === step ? "current" : "";
    });
    const brokers = brokerModes(finalize);
    byId("brokers").replaceChildren(
      ...brokers.map(([id, mode]) => element("li", mode, `${id} `, element("span", "", modes[mode]))),
    );
    setText("committed", finalize.committedOffset.toLocaleString("en"));
    setText("zookeeper", formatZookeeperOffset(finalize));
    setText("parity", formatParityAge(finalize));
    showCheck("finalize", finalize);
    showCheck("rollback", rollback);
    logChange("Migration", headline);
    for (const [id, mode] of brokers) logChange(`Broker ${id}`, modes[mode]);
  }

  function show(status) {
    setText("node", `Node ${status.node}, epoch ${status.epoch}`);
    document.querySelector("main").hidden = !status.finalize || status.finalize.state === "None";
    if (status.finalize) {
      setText("hint", "");
      showMigration(status);
      return;
    }
    document.body.className = "";
    const leader = status.leader;
    setText("headline", leader === null ? "The quorum has no leader" : `Node ${leader} is the active controller`);
    setText("hint", leader === null ? "An election needs a majority of the voters." : "Its page shows the migration status.");
  }

  async function poll() {
    try {
      const response = await fetch("status", { cache: "no-store" });
      if (!response.ok) throw new Error(response.statusText);
      show(await response.json());
    } catch {
      document.body.className = "danger";
      setText("hint", "The node is not responding; the status below may be out of date.");
    }
    setTimeout(poll, POLL_INTERVAL_MS);
  }
  poll();
})();
