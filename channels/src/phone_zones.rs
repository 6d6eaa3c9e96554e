//! The time zones that a telephone number may be in, by its country and, in North America, its area code.
//!
//! One zone stands for all that keep the same time. A prefix that is listed under several zones may be in any of them.
//!
//! `phone_zones/generated.txt` has libphonenumber's data, and the tables here refine it.

use std::collections::{HashMap, HashSet};
use std::sync::LazyLock;
use std::time::{Duration, SystemTime};

/// A zone and its area codes after +1.
const NORTH_AMERICA: &str = "
America/New_York 201 202 203 207 212 215 216 220 223 226 227 229 231 234 239 240 242 248 249 252 260 263 267 269 270 272 276 283
America/New_York 289 301 302 304 305 313 315 317 321 324 326 329 330 332 334 336 339 343 347 351 352 354 363 364 365 367 380 382
America/New_York 386 401 404 407 410 412 413 416 418 419 423 434 437 438 440 443 445 448 450 463 468 470 472 475 478 484 502 508
America/New_York 513 514 516 517 518 519 540 548 551 561 567 570 571 574 579 581 582 585 586 603 606 607 609 610 613 614 616 617
America/New_York 631 640 645 646 647 649 656 667 678 680 681 683 686 689 703 704 705 706 716 717 718 724 727 728 732 734 740 742
America/New_York 743 753 754 757 762 765 770 771 772 774 781 786 802 803 804 807 810 812 813 814 819 826 828 835 838 839 843 845
America/New_York 848 850 854 856 857 859 860 862 863 864 865 867 873 878 904 905 906 908 910 912 914 917 919 929 930 931 934 937
America/New_York 941 943 947 948 954 959 973 978 980 984 989
America/Chicago 204 205 210 214 217 218 219 224 225 228 235 251 254 256 262 270 274 281 308 309 312 314 316 318 319 320 325 327
America/Chicago 331 334 337 346 353 361 364 402 405 409 414 417 423 430 431 432 447 448 464 469 479 501 504 507 512 515 531 534
America/Chicago 539 557 563 572 573 574 580 584 601 605 606 608 612 615 618 620 629 630 636 641 651 659 660 662 682 701 708 712 713
America/Chicago 715 726 730 731 737 763 769 773 779 785 806 807 812 815 816 817 830 832 847 850 867 870 872 901 903 906 913 915
America/Chicago 918 920 930 931 936 938 940 945 952 956 972 975 979 985
America/Denver 208 303 307 308 385 406 435 458 505 541 575 605 620 701 719 720 775 785 801 915 928 970 983 986
America/Edmonton 236 250 306 368 403 474 587 639 672 778 780 825 867
America/Regina 306 474 639
America/Phoenix 480 520 602 623 867 928
America/Los_Angeles 206 208 209 213 253 279 310 323 341 350 360 369 408 415 424 425 442 458 503 509 510 530 541 559 562 564 619
America/Los_Angeles 626 628 650 657 661 669 702 707 714 725 747 760 775 805 818 820 831 840 858 909 916 925 949 951 971 986
America/Vancouver 236 250 604 672 778
America/Anchorage 907
America/Adak 907
America/Halifax 367 418 428 441 506 581 709 782 879 902
America/St_Johns 709 879
America/Puerto_Rico 246 264 268 284 340 473 664 721 758 767 784 787 809 829 849 868 869 939
America/Jamaica 345 658 876
Pacific/Honolulu 808
Pacific/Guam 670 671
Pacific/Pago_Pago 684";

/// A zone and its prefixes after +. The longest prefix decides.
const WORLD: &str = "
America/New_York 1; America/Chicago 1 52; America/Denver 1; America/Los_Angeles 1 52; America/Anchorage 1; Pacific/Honolulu 1
America/Mexico_City 52 501 502 503 504 505 506 593; America/Phoenix 52; America/Bogota 51 52 55 57 507 593; America/Havana 53
America/Sao_Paulo 54 55 56 595 597 598; America/La_Paz 55 58 591 592; America/Noronha 55; America/Santiago 56; Pacific/Easter 56
Europe/London 44 298 351 353 34822 34827 34828 34922 34928 346 347; Atlantic/Azores 351
Europe/Berlin 31 32 33 34 346 347 36 39 41 43 45 46 47 48 49 350 352 355 356 376 377 378 381 382 383 385 386 387 389 420 421 423
Europe/Athens 30 40 357 358 359 370 371 372 373 380; Europe/Istanbul 90; Europe/Moscow 7 7495 7499 7812 375; Europe/Kaliningrad 7
Europe/Samara 7; Asia/Yekaterinburg 7; Asia/Omsk 7; Asia/Krasnoyarsk 7; Asia/Irkutsk 7; Asia/Yakutsk 7; Asia/Vladivostok 7
Asia/Magadan 7; Asia/Kamchatka 7; Asia/Almaty 77; Africa/Cairo 20; Africa/Casablanca 212
Africa/Abidjan 220 221 222 223 224 225 226 228 231 232 233 354; Africa/Lagos 213 216 227 229 234 235 236 237 241 242 243 244
Africa/Johannesburg 27 211 218 243 249 250 257 258 260 263 264 265 266 267 268; Africa/Nairobi 251 252 253 254 255 256 261
Asia/Jerusalem 972; Asia/Beirut 961; Asia/Riyadh 962 963 964 965 966 967 973 974; Asia/Dubai 230 374 968 971 994 995
Asia/Tehran 98; Asia/Kabul 93; Asia/Karachi 92 960 992 993 998; Asia/Kolkata 91 94; Asia/Kathmandu 977; Asia/Dhaka 880 975 996
Asia/Yangon 95; Asia/Bangkok 62 66 84 855 856 976; Asia/Shanghai 86; Asia/Singapore 60 62 63 65 673 852 853 886 976
Asia/Tokyo 62 81 82; Australia/Sydney 61 612 613 617; Australia/Brisbane 61 617; Australia/Adelaide 61 618; Australia/Darwin 61 618
Australia/Perth 61 618; Pacific/Auckland 64; Pacific/Chatham 64330; Pacific/Auckland 64330; Pacific/Fiji 679";

/// A zone and its prefixes after +, on each line below the first.
const GENERATED: &str = include_str!("phone_zones/generated.txt");

static BY_PREFIX: LazyLock<HashMap<String, Vec<&'static str>>> = LazyLock::new(|| {
    let mut all = HashMap::<_, Vec<_>>::new();
    for (start, table) in [("+1", NORTH_AMERICA), ("+", WORLD)] {
        for (zone, prefixes) in table.split(['\n', ';']).filter_map(|entry| entry.trim().split_once(' ')) {
            prefixes.split(' ').for_each(|prefix| all.entry(format!("{start}{prefix}")).or_default().push(zone));
        }
    }
    let refined: HashSet<String> = all.keys().cloned().collect();
    for (zone, codes) in GENERATED.lines().skip(1).filter_map(|line| line.split_once(' ')) {
        // A whole country would get the zones of its remotest islands, and so lose hours.
        for prefix in
            codes.split(' ').map(|code| format!("+{code}")).filter(|prefix| prefix.len() == 5 || !refined.contains(prefix))
        {
            let zones = all.entry(prefix).or_default();
            if !zones.contains(&zone) {
                zones.push(zone);
            }
        }
    }
    all
});

/// A number's prefixes, longest first.
pub fn number_prefixes(number: &str) -> impl Iterator<Item = &str> {
    (1..=number.len()).rev().filter_map(|length| number.get(..length))
}

/// The zones of a number in E.164 form.
pub fn zones_of_number(number: &str) -> Option<&'static [&'static str]> {
    number_prefixes(number).find_map(|prefix| BY_PREFIX.get(prefix)).map(Vec::as_slice)
}

/// The hours of the day in which nobody expects a call begin and end here.
const NIGHT: (i8, i8) = (21, 8);

/// How long it will be night in every zone that a number may be in. None if it is not, or the zones are unknown.
pub fn night_left(number: &str, now: SystemTime) -> Option<Duration> {
    let now = jiff::Timestamp::try_from(now).ok()?;
    let left = |name: &&str| {
        let local = now.in_tz(name).ok().filter(|local| !(NIGHT.1..NIGHT.0).contains(&local.hour()))?;
        let day = if local.hour() < NIGHT.1 { local.date() } else { local.date().tomorrow().ok()? };
        let morning = day.at(NIGHT.1, 0, 0, 0).to_zoned_datetime(local.time_zone().clone()).ok()?;
        Some(morning.timestamp().duration_since(now).unsigned_abs())
    };
    zones_of_number(number)?.iter().map(left).min()?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_listed_zone_exists() {
        for zone in BY_PREFIX.values().flatten() {
            assert!(jiff::tz::TimeZone::get(zone).is_ok(), "{zone}");
        }
    }

    #[test]
    fn the_night_is_that_of_the_number() {
        let hours = |number, now: &str| {
            night_left(number, now.parse::<jiff::Timestamp>().expect("a time").try_into().unwrap())
                .map(|left| left.as_secs() / 3_600)
        };
        let numbers = ["+12125550100", "+14155550100", "+18085550100", "+8613800138000", "4155550100"];
        assert_eq!(numbers.map(|number| hours(number, "2027-01-11T13:00Z")), [None, Some(3), Some(5), Some(11), None]);
        assert_eq!(hours("+12125550100", "2027-03-14T03:00Z"), Some(9), "the clocks go forward");
    }
}
