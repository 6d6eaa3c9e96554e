// The dialog in which an agent chooses and tests the microphone, the speaker and the ringer. A choice applies at once, also in a call.

import { Volume2 } from "lucide-preact";
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { choose, chosen, type DeviceUse, openMicrophone } from "../../lib/devices";
import { useLoad } from "../../lib/hooks";
import { Button } from "../../ui/button";
import { Notice } from "../../ui/feedback";
import { Field } from "../../ui/layout";
import { Dialog } from "../../ui/overlay";
import { hasSound } from "../notify";
import { closeDialog } from "../state/screen";
import { t } from "./messages";
import { ring, RING_MS, ringVolume, setRingVolume } from "./ringer";

export const DEVICES = "devices";
const LEVEL_EVERY_MS = 100;

/** Undefined while it opens, and null if it does not work. */
function useMicrophone(): MediaStream | null | undefined {
  const [stream, setStream] = useState<MediaStream | null>();
  useEffect(() => openMicrophone((track) => setStream(track ? new MediaStream([track]) : null)).close, []);
  return stream;
}

function Level({ stream }: { stream?: MediaStream }): VNode {
  const [level, setLevel] = useState(0);
  useEffect(() => {
    if (!stream) return;
    const context = new AudioContext();
    const analyser = new AnalyserNode(context);
    const samples = new Float32Array(analyser.fftSize);
    context.createMediaStreamSource(stream).connect(analyser);
    const timer = setInterval(() => {
      analyser.getFloatTimeDomainData(samples);
      setLevel(Math.sqrt(Math.max(0, ...samples)));
    }, LEVEL_EVERY_MS);
    return () => {
      clearInterval(timer);
      context.close();
    };
  }, [stream]);
  return <Field label={t("devices-level")}><meter id="microphone-level" value={level} /></Field>;
}

function Choice({ use, devices }: { use: DeviceUse; devices?: MediaDeviceInfo[] }): VNode {
  const id = chosen[use].value;
  const own = devices?.filter((one) => one.kind === (use === "microphone" ? "audioinput" : "audiooutput") && !["", "default"].includes(one.deviceId));
  return (
    <Field label={t(`devices-${use}`)}>
      <select name={use} value={id} onChange={(event) => choose(use, event.currentTarget.value)}>
        <option value="">{t("devices-default")}</option>
        {own?.map(({ deviceId, label }, at) => <option key={deviceId} value={deviceId}>{label || at + 1}</option>)}
        {id && own?.every((one) => one.deviceId !== id) && <option value={id}>{t("devices-unplugged")}</option>}
      </select>
    </Field>
  );
}

function Output({ use, devices }: { use: "speaker" | "ringer"; devices?: MediaDeviceInfo[] }): VNode {
  const [isPlaying, setPlaying] = useState(false);
  useEffect(() => {
    if (!isPlaying) return;
    const [stop, timer] = [ring(use), setTimeout(() => setPlaying(false), 2 * RING_MS)];
    return () => {
      clearTimeout(timer);
      stop();
    };
  }, [isPlaying]);
  return (
    <div class="phone-output">
      <Choice use={use} devices={devices} />
      <Button id={`test-${use}`} icon={Volume2} aria-pressed={isPlaying} onClick={() => setPlaying(!isPlaying)}>{t("devices-test")}</Button>
    </div>
  );
}

export function DevicesDialog(): VNode {
  const stream = useMicrophone();
  // Browsers name their devices only to a page that has the microphone.
  const { data: devices, reload } = useLoad(() => navigator.mediaDevices?.enumerateDevices(), []);
  useEffect(() => void reload(), [stream]);
  return (
    <Dialog id="devices-dialog" title={t("devices")} onClose={closeDialog}>
      <div class="stack">
        <Choice use="microphone" devices={devices} />
        {stream === null ? <Notice tone="bad">{t("microphone-broken")}</Notice> : <Level stream={stream} />}
        <Output use="speaker" devices={devices} />
        <Output use="ringer" devices={devices} />
        <Field label={t("devices-volume")}>
          <input name="volume" type="range" min={10} max={100} step={10} value={ringVolume.value} onInput={(event) => setRingVolume(event.currentTarget.valueAsNumber)} />
        </Field>
        {!hasSound.value && <Notice>{t("devices-silent")}</Notice>}
      </div>
    </Dialog>
  );
}
