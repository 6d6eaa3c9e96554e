//! The cryptography that str0m asks for, on ring, the `aes` crate and dimpl. Its own providers need cmake or OpenSSL.

use aes::cipher::{BlockCipherEncrypt, InnerIvInit, KeyInit, StreamCipher};
use ring::{aead, digest, hmac};
use std::sync::{Arc, OnceLock};
use std::time::Instant;
use str0m::crypto::dtls::{DtlsCert, DtlsImplError, DtlsInstance, DtlsOutput, DtlsProvider, DtlsVersion, ProtocolVersion};
use str0m::crypto::{
    AeadAes128GcmCipher, AeadAes256GcmCipher, Aes128CmSha1_80Cipher, CryptoError, CryptoProvider, Sha1HmacProvider, Sha1Provider,
    Sha256Provider, SrtpProvider, SupportedAeadAes128Gcm, SupportedAeadAes256Gcm, SupportedAes128CmSha1_80,
};

#[derive(Debug)]
struct Provider;

pub fn provider() -> CryptoProvider {
    CryptoProvider {
        srtp_provider: &Provider,
        sha1_hmac_provider: &Provider,
        sha1_provider: &Provider,
        sha256_provider: &Provider,
        dtls_provider: &Provider,
    }
}

/// A self-signed certificate. The browser checks it against the fingerprint in our SDP.
pub fn certificate() -> Option<DtlsCert> {
    let made = rcgen::generate_simple_self_signed(["tidegate".to_owned()]).ok()?;
    Some(DtlsCert { certificate: made.cert.der().to_vec(), private_key: made.signing_key.serialize_der() })
}

fn array<const N: usize>(hash: impl AsRef<[u8]>) -> [u8; N] {
    std::array::from_fn(|at| hash.as_ref()[at])
}

fn failed(what: impl ToString) -> CryptoError {
    CryptoError::Other(what.to_string())
}

impl Sha1Provider for Provider {
    fn sha1(&self, data: &[u8]) -> [u8; 20] {
        array(digest::digest(&digest::SHA1_FOR_LEGACY_USE_ONLY, data))
    }
}

impl Sha256Provider for Provider {
    fn sha256(&self, data: &[u8]) -> [u8; 32] {
        array(digest::digest(&digest::SHA256, data))
    }
}

impl Sha1HmacProvider for Provider {
    fn sha1_hmac(&self, key: &[u8], parts: &[&[u8]]) -> [u8; 20] {
        let mut context = hmac::Context::with_key(&hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, key));
        parts.iter().for_each(|part| context.update(part));
        array(context.sign())
    }
}

impl SrtpProvider for Provider {
    fn aes_128_cm_sha1_80(&self) -> &'static dyn SupportedAes128CmSha1_80 {
        &Self
    }

    fn aead_aes_128_gcm(&self) -> &'static dyn SupportedAeadAes128Gcm {
        &Self
    }

    fn aead_aes_256_gcm(&self) -> &'static dyn SupportedAeadAes256Gcm {
        &Self
    }

    fn srtp_aes_128_ecb_round(&self, key: &[u8], input: &[u8], output: &mut [u8]) {
        let mut block = array::<16>(input).into();
        aes::Aes128::new(&array::<16>(key).into()).encrypt_block(&mut block);
        output[..16].copy_from_slice(&block);
    }

    fn srtp_aes_256_ecb_round(&self, key: &[u8], input: &[u8], output: &mut [u8]) {
        let mut block = array::<16>(input).into();
        aes::Aes256::new(&array::<32>(key).into()).encrypt_block(&mut block);
        output[..16].copy_from_slice(&block);
    }
}

#[derive(Debug)]
struct Counter(aes::Aes128);

impl SupportedAes128CmSha1_80 for Provider {
    fn create_cipher(&self, key: [u8; 16], _: bool) -> Box<dyn Aes128CmSha1_80Cipher> {
        Box::new(Counter(aes::Aes128::new(&key.into())))
    }
}

impl Aes128CmSha1_80Cipher for Counter {
    fn encrypt(&mut self, iv: &[u8; 16], input: &[u8], output: &mut [u8]) -> Result<(), CryptoError> {
        let length = input.len().min(output.len());
        output[..length].copy_from_slice(&input[..length]);
        ctr::Ctr128BE::from_core(ctr::CtrCore::inner_iv_init(self.0.clone(), iv.into())).apply_keystream(&mut output[..length]);
        Ok(())
    }

    fn decrypt(&mut self, iv: &[u8; 16], input: &[u8], output: &mut [u8]) -> Result<(), CryptoError> {
        self.encrypt(iv, input, output)
    }
}

#[derive(Debug)]
struct Gcm(aead::LessSafeKey);

macro_rules! gcm {
    ($supported:ident, $cipher:ident, $algorithm:ident, $key_bytes:literal) => {
        impl $supported for Provider {
            fn create_cipher(&self, key: [u8; $key_bytes], _: bool) -> Box<dyn $cipher> {
                let key = aead::UnboundKey::new(&aead::$algorithm, &key);
                Box::new(Gcm(aead::LessSafeKey::new(key.unwrap_or_else(|_| unreachable!("the key has the algorithm's length")))))
            }
        }

        impl $cipher for Gcm {
            fn encrypt(&mut self, iv: &[u8; 12], aad: &[u8], input: &[u8], output: &mut [u8]) -> Result<(), CryptoError> {
                let (mut text, nonce) = (input.to_vec(), aead::Nonce::assume_unique_for_key(*iv));
                self.0.seal_in_place_append_tag(nonce, aead::Aad::from(aad), &mut text).map_err(failed)?;
                put(&text, output).map(drop)
            }

            fn decrypt(&mut self, iv: &[u8; 12], aads: &[&[u8]], input: &[u8], output: &mut [u8]) -> Result<usize, CryptoError> {
                let (mut text, nonce) = (input.to_vec(), aead::Nonce::assume_unique_for_key(*iv));
                put(self.0.open_in_place(nonce, aead::Aad::from(aads.concat()), &mut text).map_err(failed)?, output)
            }
        }
    };
}

gcm!(SupportedAeadAes128Gcm, AeadAes128GcmCipher, AES_128_GCM, 16);
gcm!(SupportedAeadAes256Gcm, AeadAes256GcmCipher, AES_256_GCM, 32);

fn put(text: &[u8], output: &mut [u8]) -> Result<usize, CryptoError> {
    output.get_mut(..text.len()).ok_or_else(|| failed("the output is too short"))?.copy_from_slice(text);
    Ok(text.len())
}

#[derive(Debug)]
struct Handshake(dimpl::Dtls);

impl DtlsProvider for Provider {
    fn generate_certificate(&self) -> Option<DtlsCert> {
        certificate()
    }

    fn new_dtls(
        &self,
        own: &DtlsCert,
        now: Instant,
        _: DtlsVersion,
        mtu: Option<usize>,
    ) -> Result<Box<dyn DtlsInstance>, CryptoError> {
        Ok(Box::new(Handshake(dimpl::Dtls::new_12(dtls_config(mtu)?, own.clone(), now))))
    }
}

/// Building one runs dimpl's self-tests, with signatures and key exchanges, so connections share the first.
fn dtls_config(mtu: Option<usize>) -> Result<Arc<dimpl::Config>, CryptoError> {
    static FIRST: OnceLock<(Option<usize>, Arc<dimpl::Config>)> = OnceLock::new();
    if let Some((_, config)) = FIRST.get().filter(|(known, _)| *known == mtu) {
        return Ok(Arc::clone(config));
    }
    // ICE has proved the address already, so no cookie is needed.
    let builder = mtu.into_iter().fold(dimpl::Config::builder().use_server_cookie(false), |builder, mtu| builder.mtu(mtu));
    let config = Arc::new(builder.build().map_err(failed)?);
    FIRST.get_or_init(|| (mtu, Arc::clone(&config)));
    Ok(config)
}

impl DtlsInstance for Handshake {
    fn set_active(&mut self, active: bool) {
        self.0.set_active(active);
    }

    fn handle_packet(&mut self, packet: &[u8]) -> Result<(), DtlsImplError> {
        self.0.handle_packet(packet)
    }

    fn poll_output<'a>(&mut self, buffer: &'a mut [u8]) -> DtlsOutput<'a> {
        self.0.poll_output(buffer)
    }

    fn handle_timeout(&mut self, now: Instant) -> Result<(), DtlsImplError> {
        self.0.handle_timeout(now)
    }

    fn send_application_data(&mut self, data: &[u8]) -> Result<usize, DtlsImplError> {
        self.0.send_application_data(data)
    }

    fn is_active(&self) -> bool {
        self.0.is_active()
    }

    fn protocol_version(&self) -> Option<ProtocolVersion> {
        self.0.protocol_version()
    }

    fn is_closing(&self) -> bool {
        self.0.is_closing()
    }

    fn is_closed(&self) -> bool {
        self.0.is_closed()
    }

    fn close(&mut self) -> Result<(), DtlsImplError> {
        self.0.close()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// RFC 3711, appendix B.2.
    #[test]
    fn counter_mode_gives_the_published_key_stream() {
        let key = 0x2b7e_1516_28ae_d2a6_abf7_1588_09cf_4f3c_u128.to_be_bytes();
        let (iv, mut stream) = (0xf0f1_f2f3_f4f5_f6f7_f8f9_fafb_fcfd_0000_u128.to_be_bytes(), [0; 32]);
        Provider.aes_128_cm_sha1_80().create_cipher(key, true).encrypt(&iv, &[0; 32], &mut stream).expect("a stream");
        let blocks = [0xe03e_ad09_35c9_5e80_e166_b16d_d92b_4eb4_u128, 0xd235_1316_2b02_d0f7_2a43_a2fe_4a5f_97ab];
        assert_eq!(stream, blocks.map(u128::to_be_bytes).concat()[..]);
    }
}
