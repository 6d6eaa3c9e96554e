//! The encodings of a [`CampaignAct`] and an [`AttemptAct`]: a number, then the fields.

use super::{CodecError, Reader, Writer};
use crate::campaign::{AttemptAct, AttemptKey, AttemptResult, CampaignAct, CampaignId, Mode, Pacing};
use crate::{Millis, NodeId, QueueName, SeatId};

const PUT: u8 = 0;
const SETTLE: u8 = 1;
const REMOVE: u8 = 2;

const BEGIN: u8 = 0;
const DIAL: u8 = 1;
const SKIP: u8 = 2;
const ANSWERED: u8 = 3;
const LATE: u8 = 4;
const END: u8 = 5;
const UNREACHABLE: u8 = 6;
const ANSWERED_FOR: u8 = 7;

impl Writer<'_> {
    pub(super) fn campaign(&mut self, act: &CampaignAct<'_>) {
        match act {
            CampaignAct::Put(pacing) => {
                self.out.extend([PUT, pacing.mode as u8, pacing.is_running.into()]);
                self.u64(pacing.queue.0);
                self.u32(pacing.abandon_cap_ppm);
                self.u32(pacing.concurrent_max);
                self.u64(pacing.ring.0);
            }
            CampaignAct::Settle { serials } => {
                self.out.push(SETTLE);
                self.out.extend_from_slice(serials);
            }
            CampaignAct::Remove => self.out.push(REMOVE),
        }
    }

    pub(super) fn attempt(&mut self, act: AttemptAct) {
        match act {
            AttemptAct::Begin { key, node, reserves_agent } => {
                self.out.push(BEGIN);
                self.u64(key.campaign.0);
                self.u64(key.serial);
                self.u32(key.row);
                self.u16(key.attempt);
                self.out.push(key.address);
                self.u64(node.0);
                self.out.push(reserves_agent.into());
            }
            AttemptAct::Dial { seat, node } => {
                self.out.push(DIAL);
                self.u64(seat.0);
                self.u64(node.0);
            }
            AttemptAct::Skip { seat } => {
                self.out.push(SKIP);
                self.u64(seat.0);
            }
            AttemptAct::Answered => self.out.push(ANSWERED),
            AttemptAct::Late => self.out.push(LATE),
            AttemptAct::End(result) => self.out.extend([END, result as u8]),
            AttemptAct::AnsweredFor { seat } => {
                self.out.push(ANSWERED_FOR);
                self.u64(seat.0);
            }
            AttemptAct::Unreachable { seat } => {
                self.out.push(UNREACHABLE);
                self.u64(seat.0);
            }
        }
    }
}

impl<'a> Reader<'a> {
    pub(super) fn campaign(&mut self) -> Result<CampaignAct<'a>, CodecError> {
        let offset = self.at;
        Ok(match self.u8()? {
            PUT => CampaignAct::Put(Pacing {
                mode: self.one_of(Mode::ALL)?,
                is_running: self.one_of(&[false, true])?,
                queue: QueueName(self.u64()?),
                abandon_cap_ppm: self.u32()?,
                concurrent_max: self.u32()?,
                ring: Millis(self.u64()?),
            }),
            SETTLE => CampaignAct::Settle { serials: self.rest() },
            REMOVE => CampaignAct::Remove,
            _ => return Err(CodecError::Field { offset }),
        })
    }

    pub(super) fn attempt(&mut self) -> Result<AttemptAct, CodecError> {
        let offset = self.at;
        Ok(match self.u8()? {
            BEGIN => {
                let (campaign, serial) = (CampaignId(self.u64()?), self.u64()?);
                let key = AttemptKey { campaign, serial, row: self.u32()?, attempt: self.u16()?, address: self.u8()? };
                AttemptAct::Begin { key, node: NodeId(self.u64()?), reserves_agent: self.one_of(&[false, true])? }
            }
            DIAL => AttemptAct::Dial { seat: SeatId(self.u64()?), node: NodeId(self.u64()?) },
            SKIP => AttemptAct::Skip { seat: SeatId(self.u64()?) },
            ANSWERED => AttemptAct::Answered,
            LATE => AttemptAct::Late,
            END => AttemptAct::End(self.one_of(AttemptResult::ALL)?),
            ANSWERED_FOR => AttemptAct::AnsweredFor { seat: SeatId(self.u64()?) },
            UNREACHABLE => AttemptAct::Unreachable { seat: SeatId(self.u64()?) },
            _ => return Err(CodecError::Field { offset }),
        })
    }
}
