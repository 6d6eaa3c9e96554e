"""A PJSIP phone on loopback that insists on SRTP. Arguments: the server, its user, and a password if it registers.

It answers every call, plays tone.wav, records heard.wav, obeys the lines of the file `commands`, and prints events after "> ".
"""

import sys

import pjsua2 as pj

server, user, *password = sys.argv[1:]
calls = []


def say(*words):
    print("\n>", *words, flush=True)


class Call(pj.Call):
    def onCallState(self, _):
        info = self.getInfo()
        say(info.stateText, info.lastStatusCode)

    def onCallMediaState(self, _):
        # Its members are freed with it.
        info = self.getInfo()
        if info.media[0].status == pj.PJSUA_CALL_MEDIA_ACTIVE:
            audio = self.getAudioMedia(0)
            player.startTransmit(audio)
            audio.startTransmit(recorder)
            say("srtp" if "SRTP status: Active" in self.dump(True, "") else "plain")
        elif info.media[0].status == pj.PJSUA_CALL_MEDIA_LOCAL_HOLD:
            say("held")

    def onCallTransferStatus(self, status):
        say("transfer", status.statusCode)


class Account(pj.Account):
    def onRegState(self, state):
        say("registered", state.code)

    def onIncomingCall(self, incoming):
        calls.append(Call(self, incoming.callId))
        answer = pj.CallOpParam(True)
        answer.statusCode = 200
        calls[-1].answer(answer)


endpoint, settings, transport = pj.Endpoint(), pj.EpConfig(), pj.TransportConfig()
endpoint.libCreate()
settings.uaConfig.threadCnt, settings.uaConfig.mainThreadOnly = 0, True
settings.medConfig.clockRate, settings.medConfig.noVad, settings.medConfig.ecTailLen = 8000, True, 0
endpoint.libInit(settings)
transport.boundAddress = transport.publicAddress = "127.0.0.1"
endpoint.transportCreate(pj.PJSIP_TRANSPORT_UDP, transport)
# PJSIP sends a long request over TCP.
endpoint.transportCreate(pj.PJSIP_TRANSPORT_TCP, transport)
endpoint.libStart()
endpoint.audDevManager().setNullDev()
player, recorder = pj.AudioMediaPlayer(), pj.AudioMediaRecorder()
player.createPlayer("tone.wav")
recorder.createRecorder("heard.wav")

account, own = Account(), pj.AccountConfig()
own.idUri = f"sip:{user}@{server}"
own.mediaConfig.transportConfig = transport
own.mediaConfig.srtpUse, own.mediaConfig.srtpSecureSignaling = pj.PJMEDIA_SRTP_MANDATORY, 0
if password:
    own.regConfig.registrarUri = f"sip:{server}"
    own.sipConfig.authCreds.append(pj.AuthCredInfo("digest", "*", user, 0, password[0]))
account.create(own)

with open("commands") as commands:
    while True:
        endpoint.libHandleEvents(10)
        options = pj.CallOpParam(True)
        match commands.readline().split():
            case ["dial", number]:
                calls.append(Call(account))
                calls[-1].makeCall(f"sip:{number}@{server}", options)
            case ["press", keys]:
                calls[-1].dialDtmf(keys)
            case ["hold"]:
                calls[-1].setHold(options)
            case ["resume"]:
                options.opt.flag = pj.PJSUA_CALL_UNHOLD
                calls[-1].reinvite(options)
            case ["transfer", number]:
                calls[-1].xfer(f"sip:{number}@{server}", options)
            case ["join"]:
                calls[-2].xferReplaces(calls[-1], options)
            case ["hang_up"]:
                calls[-1].hangup(options)
